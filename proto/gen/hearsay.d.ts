import * as $protobuf from "protobufjs/minimal.js";

export namespace hearsay {

    namespace v1 {

        interface IEnvelope extends hearsay.v1.Envelope.$Properties {
        }

        class Envelope {
            constructor(p?: hearsay.v1.Envelope.$Properties);
            $unknowns?: Uint8Array[];
            from: string;
            generation: number;
            seq: number;
            lamport: number;
            wantsUpdate: boolean;
            offersUpdate: boolean;
            summary?: (Uint8Array|null);
            update?: (Uint8Array|null);
            request?: (hearsay.v1.UpdateRequest.$Properties|null);
            replyTo: number;
            name: string;
            data: string;
            checksum: number;
            static encode(m: hearsay.v1.Envelope.$Properties, w?: $protobuf.Writer): $protobuf.Writer;
            static decode(r: ($protobuf.Reader|Uint8Array), l?: number): hearsay.v1.Envelope & hearsay.v1.Envelope.$Shape;
        }

        namespace Envelope {
            interface $Properties {
                from?: (string|null);
                generation?: (number|null);
                seq?: (number|null);
                lamport?: (number|null);
                wantsUpdate?: (boolean|null);
                offersUpdate?: (boolean|null);
                summary?: (Uint8Array|null);
                update?: (Uint8Array|null);
                request?: (hearsay.v1.UpdateRequest.$Properties|null);
                replyTo?: (number|null);
                name?: (string|null);
                data?: (string|null);
                checksum?: (number|null);
                $unknowns?: Uint8Array[];
            }
            type $Shape = hearsay.v1.Envelope.$Properties;
        }

        interface IUpdateRequest extends hearsay.v1.UpdateRequest.$Properties {
        }

        class UpdateRequest {
            constructor(p?: hearsay.v1.UpdateRequest.$Properties);
            $unknowns?: Uint8Array[];
            stripes: number;
            start: number;
            bytesMax: number;
            static encode(m: hearsay.v1.UpdateRequest.$Properties, w?: $protobuf.Writer): $protobuf.Writer;
            static decode(r: ($protobuf.Reader|Uint8Array), l?: number): hearsay.v1.UpdateRequest & hearsay.v1.UpdateRequest.$Shape;
        }

        namespace UpdateRequest {
            interface $Properties {
                stripes?: (number|null);
                start?: (number|null);
                bytesMax?: (number|null);
                $unknowns?: Uint8Array[];
            }
            type $Shape = hearsay.v1.UpdateRequest.$Properties;
        }

        interface IBatch extends hearsay.v1.Batch.$Properties {
        }

        class Batch {
            constructor(p?: hearsay.v1.Batch.$Properties);
            $unknowns?: Uint8Array[];
            envelopes: Uint8Array[];
            static encode(m: hearsay.v1.Batch.$Properties, w?: $protobuf.Writer): $protobuf.Writer;
            static decode(r: ($protobuf.Reader|Uint8Array), l?: number): hearsay.v1.Batch & hearsay.v1.Batch.$Shape;
        }

        namespace Batch {
            interface $Properties {
                envelopes?: (Uint8Array[]|null);
                $unknowns?: Uint8Array[];
            }
            type $Shape = hearsay.v1.Batch.$Properties;
        }

        interface ISummary extends hearsay.v1.Summary.$Properties {
        }

        class Summary {
            constructor(p?: hearsay.v1.Summary.$Properties);
            $unknowns?: Uint8Array[];
            wordCount: number;
            known: Uint8Array;
            skippedBytes: number;
            static encode(m: hearsay.v1.Summary.$Properties, w?: $protobuf.Writer): $protobuf.Writer;
            static decode(r: ($protobuf.Reader|Uint8Array), l?: number): hearsay.v1.Summary & hearsay.v1.Summary.$Shape;
        }

        namespace Summary {
            interface $Properties {
                wordCount?: (number|null);
                known?: (Uint8Array|null);
                skippedBytes?: (number|null);
                $unknowns?: Uint8Array[];
            }
            type $Shape = hearsay.v1.Summary.$Properties;
        }

        interface IWord extends hearsay.v1.Word.$Properties {
        }

        class Word {
            constructor(p?: hearsay.v1.Word.$Properties);
            $unknowns?: Uint8Array[];
            index: number;
            value: Uint8Array;
            static encode(m: hearsay.v1.Word.$Properties, w?: $protobuf.Writer): $protobuf.Writer;
            static decode(r: ($protobuf.Reader|Uint8Array), l?: number): hearsay.v1.Word & hearsay.v1.Word.$Shape;
        }

        namespace Word {
            interface $Properties {
                index?: (number|null);
                value?: (Uint8Array|null);
                $unknowns?: Uint8Array[];
            }
            type $Shape = hearsay.v1.Word.$Properties;
        }

        interface IUpdate extends hearsay.v1.Update.$Properties {
        }

        class Update {
            constructor(p?: hearsay.v1.Update.$Properties);
            $unknowns?: Uint8Array[];
            words: hearsay.v1.Word.$Properties[];
            static encode(m: hearsay.v1.Update.$Properties, w?: $protobuf.Writer): $protobuf.Writer;
            static decode(r: ($protobuf.Reader|Uint8Array), l?: number): hearsay.v1.Update & hearsay.v1.Update.$Shape;
        }

        namespace Update {
            interface $Properties {
                words?: (hearsay.v1.Word.$Properties[]|null);
                $unknowns?: Uint8Array[];
            }
            type $Shape = hearsay.v1.Update.$Properties;
        }

        interface IChatRecord extends hearsay.v1.ChatRecord.$Properties {
        }

        class ChatRecord {
            constructor(p?: hearsay.v1.ChatRecord.$Properties);
            $unknowns?: Uint8Array[];
            author: string;
            seq: number;
            seen: hearsay.v1.ChatHead.$Properties[];
            orderMs: number;
            wallMs: number;
            signature: string;
            joined?: (string|null);
            named?: (string|null);
            left?: (boolean|null);
            message?: (string|null);
            binding?: (string|null);
            event?: ("joined"|"named"|"left"|"message"|"binding");
            static encode(m: hearsay.v1.ChatRecord.$Properties, w?: $protobuf.Writer): $protobuf.Writer;
            static decode(r: ($protobuf.Reader|Uint8Array), l?: number): hearsay.v1.ChatRecord & hearsay.v1.ChatRecord.$Shape;
        }

        namespace ChatRecord {
            interface $Properties {
                author?: (string|null);
                seq?: (number|null);
                seen?: (hearsay.v1.ChatHead.$Properties[]|null);
                orderMs?: (number|null);
                wallMs?: (number|null);
                signature?: (string|null);
                joined?: (string|null);
                named?: (string|null);
                left?: (boolean|null);
                message?: (string|null);
                binding?: (string|null);
                event?: ("joined"|"named"|"left"|"message"|"binding");
                $unknowns?: Uint8Array[];
            }
            type $Shape = {
              author?: string|null;
              seq?: number|null;
              seen?: hearsay.v1.ChatHead.$Shape[]|null;
              orderMs?: number|null;
              wallMs?: number|null;
              signature?: string|null;
              joined?: string|null;
              named?: string|null;
              left?: boolean|null;
              message?: string|null;
              binding?: string|null;
              $unknowns?: Uint8Array[];
            } & (
              ({ event?: undefined; joined?: null; named?: null; left?: null; message?: null; binding?: null }|{ event?: "joined"; joined: string; named?: null; left?: null; message?: null; binding?: null }|{ event?: "named"; joined?: null; named: string; left?: null; message?: null; binding?: null }|{ event?: "left"; joined?: null; named?: null; left: boolean; message?: null; binding?: null }|{ event?: "message"; joined?: null; named?: null; left?: null; message: string; binding?: null }|{ event?: "binding"; joined?: null; named?: null; left?: null; message?: null; binding: string })
            );
        }

        interface IChatHead extends hearsay.v1.ChatHead.$Properties {
        }

        class ChatHead {
            constructor(p?: hearsay.v1.ChatHead.$Properties);
            $unknowns?: Uint8Array[];
            author: string;
            seq: number;
            static encode(m: hearsay.v1.ChatHead.$Properties, w?: $protobuf.Writer): $protobuf.Writer;
            static decode(r: ($protobuf.Reader|Uint8Array), l?: number): hearsay.v1.ChatHead & hearsay.v1.ChatHead.$Shape;
        }

        namespace ChatHead {
            interface $Properties {
                author?: (string|null);
                seq?: (number|null);
                $unknowns?: Uint8Array[];
            }
            type $Shape = hearsay.v1.ChatHead.$Properties;
        }
    }
}
