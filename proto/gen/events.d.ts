import * as $protobuf from "protobufjs/minimal.js";

export namespace hearsay {

    namespace v1 {

        interface IEvent extends hearsay.v1.Event.$Properties {
        }

        class Event {
            constructor(p?: hearsay.v1.Event.$Properties);
            $unknowns?: Uint8Array[];
            kind: string;
            robot: string;
            generation: number;
            count: number;
            messageIds: string[];
            known: number;
            total: number;
            peers: string[];
            reason: string;
            payloads: number;
            violation?: (hearsay.v1.Violation.$Properties|null);
            file?: (hearsay.v1.File.$Properties|null);
            host: string;
            lamport: number;
            seq: number;
            atMs: number;
            sentAtMs: number;
            keys: string[];
            state: string;
            passages: hearsay.v1.Passage.$Properties[];
            robotsStarted: number;
            robotsComplete: number;
            knownWords?: (hearsay.v1.KnownWords.$Properties|null);
            knownSum: number;
            cause: string;
            remedy: string;
            fraction: number;
            samples: number[];
            completed: number[];
            batch: number;
            learned?: (hearsay.v1.WordSet.$Properties|null);
            histogram: number[];
            messageName: string;
            firstDeliveries: number;
            observation: string;
            receipts: number[];
            streamBytes: number;
            gossipUntilMs: number;
            ignoresTicks: boolean;
            messageWaits: number[];
            publicationWaits: number[];
            declaredSizes: number;
            declaredUploadMsMax: number;
            appearances: hearsay.v1.Appearance.$Properties[];
            durationMs: number;
            timers: number;
            lateTimers: number;
            timersLateMs: number;
            plan: string;
            hasTimers: boolean;
            static encode(m: hearsay.v1.Event.$Properties, w?: $protobuf.Writer): $protobuf.Writer;
            static decode(r: ($protobuf.Reader|Uint8Array), l?: number): hearsay.v1.Event & hearsay.v1.Event.$Shape;
        }

        namespace Event {
            interface $Properties {
                kind?: (string|null);
                robot?: (string|null);
                generation?: (number|null);
                count?: (number|null);
                messageIds?: (string[]|null);
                known?: (number|null);
                total?: (number|null);
                peers?: (string[]|null);
                reason?: (string|null);
                payloads?: (number|null);
                violation?: (hearsay.v1.Violation.$Properties|null);
                file?: (hearsay.v1.File.$Properties|null);
                host?: (string|null);
                lamport?: (number|null);
                seq?: (number|null);
                atMs?: (number|null);
                sentAtMs?: (number|null);
                keys?: (string[]|null);
                state?: (string|null);
                passages?: (hearsay.v1.Passage.$Properties[]|null);
                robotsStarted?: (number|null);
                robotsComplete?: (number|null);
                knownWords?: (hearsay.v1.KnownWords.$Properties|null);
                knownSum?: (number|null);
                cause?: (string|null);
                remedy?: (string|null);
                fraction?: (number|null);
                samples?: (number[]|null);
                completed?: (number[]|null);
                batch?: (number|null);
                learned?: (hearsay.v1.WordSet.$Properties|null);
                histogram?: (number[]|null);
                messageName?: (string|null);
                firstDeliveries?: (number|null);
                observation?: (string|null);
                receipts?: (number[]|null);
                streamBytes?: (number|null);
                gossipUntilMs?: (number|null);
                ignoresTicks?: (boolean|null);
                messageWaits?: (number[]|null);
                publicationWaits?: (number[]|null);
                declaredSizes?: (number|null);
                declaredUploadMsMax?: (number|null);
                appearances?: (hearsay.v1.Appearance.$Properties[]|null);
                durationMs?: (number|null);
                timers?: (number|null);
                lateTimers?: (number|null);
                timersLateMs?: (number|null);
                plan?: (string|null);
                hasTimers?: (boolean|null);
                $unknowns?: Uint8Array[];
            }
            type $Shape = {
              kind?: string|null;
              robot?: string|null;
              generation?: number|null;
              count?: number|null;
              messageIds?: string[]|null;
              known?: number|null;
              total?: number|null;
              peers?: string[]|null;
              reason?: string|null;
              payloads?: number|null;
              violation?: hearsay.v1.Violation.$Shape|null;
              file?: hearsay.v1.File.$Shape|null;
              host?: string|null;
              lamport?: number|null;
              seq?: number|null;
              atMs?: number|null;
              sentAtMs?: number|null;
              keys?: string[]|null;
              state?: string|null;
              passages?: hearsay.v1.Passage.$Shape[]|null;
              robotsStarted?: number|null;
              robotsComplete?: number|null;
              knownWords?: hearsay.v1.KnownWords.$Shape|null;
              knownSum?: number|null;
              cause?: string|null;
              remedy?: string|null;
              fraction?: number|null;
              samples?: number[]|null;
              completed?: number[]|null;
              batch?: number|null;
              learned?: hearsay.v1.WordSet.$Shape|null;
              histogram?: number[]|null;
              messageName?: string|null;
              firstDeliveries?: number|null;
              observation?: string|null;
              receipts?: number[]|null;
              streamBytes?: number|null;
              gossipUntilMs?: number|null;
              ignoresTicks?: boolean|null;
              messageWaits?: number[]|null;
              publicationWaits?: number[]|null;
              declaredSizes?: number|null;
              declaredUploadMsMax?: number|null;
              appearances?: hearsay.v1.Appearance.$Shape[]|null;
              durationMs?: number|null;
              timers?: number|null;
              lateTimers?: number|null;
              timersLateMs?: number|null;
              plan?: string|null;
              hasTimers?: boolean|null;
              $unknowns?: Uint8Array[];
            };
        }

        interface IAppearance extends hearsay.v1.Appearance.$Properties {
        }

        class Appearance {
            constructor(p?: hearsay.v1.Appearance.$Properties);
            $unknowns?: Uint8Array[];
            timeMs: number;
            number?: (number|null);
            state?: (string|null);
            links: number[];
            hasMoreLinks: boolean;
            value?: ("number"|"state");
            static encode(m: hearsay.v1.Appearance.$Properties, w?: $protobuf.Writer): $protobuf.Writer;
            static decode(r: ($protobuf.Reader|Uint8Array), l?: number): hearsay.v1.Appearance & hearsay.v1.Appearance.$Shape;
        }

        namespace Appearance {
            interface $Properties {
                timeMs?: (number|null);
                number?: (number|null);
                state?: (string|null);
                links?: (number[]|null);
                hasMoreLinks?: (boolean|null);
                value?: ("number"|"state");
                $unknowns?: Uint8Array[];
            }
            type $Shape = {
              timeMs?: number|null;
              number?: number|null;
              state?: string|null;
              links?: number[]|null;
              hasMoreLinks?: boolean|null;
              $unknowns?: Uint8Array[];
            } & (
              ({ value?: undefined; number?: null; state?: null }|{ value?: "number"; number: number; state?: null }|{ value?: "state"; number?: null; state: string })
            );
        }

        interface IWordSet extends hearsay.v1.WordSet.$Properties {
        }

        class WordSet {
            constructor(p?: hearsay.v1.WordSet.$Properties);
            $unknowns?: Uint8Array[];
            count: number;
            first: number;
            bitset: Uint8Array;
            static encode(m: hearsay.v1.WordSet.$Properties, w?: $protobuf.Writer): $protobuf.Writer;
            static decode(r: ($protobuf.Reader|Uint8Array), l?: number): hearsay.v1.WordSet & hearsay.v1.WordSet.$Shape;
        }

        namespace WordSet {
            interface $Properties {
                count?: (number|null);
                first?: (number|null);
                bitset?: (Uint8Array|null);
                $unknowns?: Uint8Array[];
            }
            type $Shape = hearsay.v1.WordSet.$Properties;
        }

        interface IKnownWords extends hearsay.v1.KnownWords.$Properties {
        }

        class KnownWords {
            constructor(p?: hearsay.v1.KnownWords.$Properties);
            $unknowns?: Uint8Array[];
            robot: string;
            count: number;
            bitset: Uint8Array;
            static encode(m: hearsay.v1.KnownWords.$Properties, w?: $protobuf.Writer): $protobuf.Writer;
            static decode(r: ($protobuf.Reader|Uint8Array), l?: number): hearsay.v1.KnownWords & hearsay.v1.KnownWords.$Shape;
        }

        namespace KnownWords {
            interface $Properties {
                robot?: (string|null);
                count?: (number|null);
                bitset?: (Uint8Array|null);
                $unknowns?: Uint8Array[];
            }
            type $Shape = hearsay.v1.KnownWords.$Properties;
        }

        interface IPassage extends hearsay.v1.Passage.$Properties {
        }

        class Passage {
            constructor(p?: hearsay.v1.Passage.$Properties);
            $unknowns?: Uint8Array[];
            agoMs: number;
            peer: number;
            hasUpdate: boolean;
            words?: (hearsay.v1.WordSet.$Properties|null);
            copies: number;
            static encode(m: hearsay.v1.Passage.$Properties, w?: $protobuf.Writer): $protobuf.Writer;
            static decode(r: ($protobuf.Reader|Uint8Array), l?: number): hearsay.v1.Passage & hearsay.v1.Passage.$Shape;
        }

        namespace Passage {
            interface $Properties {
                agoMs?: (number|null);
                peer?: (number|null);
                hasUpdate?: (boolean|null);
                words?: (hearsay.v1.WordSet.$Properties|null);
                copies?: (number|null);
                $unknowns?: Uint8Array[];
            }
            type $Shape = hearsay.v1.Passage.$Properties;
        }

        interface IViolation extends hearsay.v1.Violation.$Properties {
        }

        class Violation {
            constructor(p?: hearsay.v1.Violation.$Properties);
            $unknowns?: Uint8Array[];
            what: string;
            index: number;
            knownValue: Uint8Array;
            givenValue: Uint8Array;
            messageId: string;
            static encode(m: hearsay.v1.Violation.$Properties, w?: $protobuf.Writer): $protobuf.Writer;
            static decode(r: ($protobuf.Reader|Uint8Array), l?: number): hearsay.v1.Violation & hearsay.v1.Violation.$Shape;
        }

        namespace Violation {
            interface $Properties {
                what?: (string|null);
                index?: (number|null);
                knownValue?: (Uint8Array|null);
                givenValue?: (Uint8Array|null);
                messageId?: (string|null);
                $unknowns?: Uint8Array[];
            }
            type $Shape = hearsay.v1.Violation.$Properties;
        }

        interface IFile extends hearsay.v1.File.$Properties {
        }

        class File {
            constructor(p?: hearsay.v1.File.$Properties);
            $unknowns?: Uint8Array[];
            path: string;
            bytes: number;
            sha256: string;
            static encode(m: hearsay.v1.File.$Properties, w?: $protobuf.Writer): $protobuf.Writer;
            static decode(r: ($protobuf.Reader|Uint8Array), l?: number): hearsay.v1.File & hearsay.v1.File.$Shape;
        }

        namespace File {
            interface $Properties {
                path?: (string|null);
                bytes?: (number|null);
                sha256?: (string|null);
                $unknowns?: Uint8Array[];
            }
            type $Shape = hearsay.v1.File.$Properties;
        }
    }
}
