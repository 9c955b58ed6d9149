/*eslint-disable block-scoped-var, id-length, no-control-regex, no-magic-numbers, no-mixed-operators, no-prototype-builtins, no-redeclare, no-shadow, no-var, sort-vars, default-case, jsdoc/require-param*/
import $protobuf from "protobufjs/minimal.js";

// Common aliases
const $Reader = $protobuf.Reader, $Writer = $protobuf.Writer, $util = $protobuf.util;
const $Object = $util.global.Object, $undefined = $util.global.undefined, $Error = $util.global.Error, $RangeError = $util.global.RangeError;

// Exported root namespace
const $root = $protobuf.roots["hearsay"] || ($protobuf.roots["hearsay"] = {});

export const hearsay = $root.hearsay = (() => {

    /**
     * Namespace hearsay.
     * @exports hearsay
     * @namespace
     */
    const hearsay = {};

    hearsay.v1 = (function() {

        /**
         * Namespace v1.
         * @memberof hearsay
         * @namespace
         */
        const v1 = {};

        v1.Envelope = (function() {

            /**
             * Properties of an Envelope.
             * @typedef {Object} hearsay.v1.Envelope.$Properties
             * @property {string|null} [from] Envelope from
             * @property {number|null} [generation] Envelope generation
             * @property {number|null} [seq] Envelope seq
             * @property {number|null} [lamport] Envelope lamport
             * @property {boolean|null} [wantsUpdate] Envelope wantsUpdate
             * @property {boolean|null} [offersUpdate] Envelope offersUpdate
             * @property {Uint8Array|null} [summary] Envelope summary
             * @property {Uint8Array|null} [update] Envelope update
             * @property {hearsay.v1.UpdateRequest.$Properties|null} [request] Envelope request
             * @property {number|null} [replyTo] Envelope replyTo
             * @property {string|null} [name] Envelope name
             * @property {string|null} [data] Envelope data
             * @property {number|null} [checksum] Envelope checksum
             * @property {Array.<Uint8Array>} [$unknowns] Unknown fields preserved while decoding when enabled
             */

            /**
             * Properties of an Envelope.
             * @memberof hearsay.v1
             * @interface IEnvelope
             * @augments hearsay.v1.Envelope.$Properties
             * @deprecated Use hearsay.v1.Envelope.$Properties instead.
             */

            /**
             * Shape of an Envelope.
             * @typedef {hearsay.v1.Envelope.$Properties} hearsay.v1.Envelope.$Shape
             */

            /**
             * Constructs a new Envelope.
             * @memberof hearsay.v1
             * @classdesc Represents an Envelope.
             * @constructor
             * @param {hearsay.v1.Envelope.$Properties=} [p] Properties to set
             * @property {Array.<Uint8Array>} [$unknowns] Unknown fields preserved while decoding when enabled
             */
            const Envelope = function (p) {
                if (p)
                    for (var ks = $Object.keys(p), i = 0; i < ks.length; ++i)
                        if (p[ks[i]] != null && ks[i] !== "__proto__")
                            this[ks[i]] = p[ks[i]];
            };

            /**
             * Envelope from.
             * @member {string} from
             * @memberof hearsay.v1.Envelope
             * @instance
             */
            Envelope.prototype.from = "";

            /**
             * Envelope generation.
             * @member {number} generation
             * @memberof hearsay.v1.Envelope
             * @instance
             */
            Envelope.prototype.generation = 0;

            /**
             * Envelope seq.
             * @member {number} seq
             * @memberof hearsay.v1.Envelope
             * @instance
             */
            Envelope.prototype.seq = 0;

            /**
             * Envelope lamport.
             * @member {number} lamport
             * @memberof hearsay.v1.Envelope
             * @instance
             */
            Envelope.prototype.lamport = 0;

            /**
             * Envelope wantsUpdate.
             * @member {boolean} wantsUpdate
             * @memberof hearsay.v1.Envelope
             * @instance
             */
            Envelope.prototype.wantsUpdate = false;

            /**
             * Envelope offersUpdate.
             * @member {boolean} offersUpdate
             * @memberof hearsay.v1.Envelope
             * @instance
             */
            Envelope.prototype.offersUpdate = false;

            /**
             * Envelope summary.
             * @member {Uint8Array|null|undefined} summary
             * @memberof hearsay.v1.Envelope
             * @instance
             */
            Envelope.prototype.summary = null;

            /**
             * Envelope update.
             * @member {Uint8Array|null|undefined} update
             * @memberof hearsay.v1.Envelope
             * @instance
             */
            Envelope.prototype.update = null;

            /**
             * Envelope request.
             * @member {hearsay.v1.UpdateRequest.$Properties|null|undefined} request
             * @memberof hearsay.v1.Envelope
             * @instance
             */
            Envelope.prototype.request = null;

            /**
             * Envelope replyTo.
             * @member {number} replyTo
             * @memberof hearsay.v1.Envelope
             * @instance
             */
            Envelope.prototype.replyTo = 0;

            /**
             * Envelope name.
             * @member {string} name
             * @memberof hearsay.v1.Envelope
             * @instance
             */
            Envelope.prototype.name = "";

            /**
             * Envelope data.
             * @member {string} data
             * @memberof hearsay.v1.Envelope
             * @instance
             */
            Envelope.prototype.data = "";

            /**
             * Envelope checksum.
             * @member {number} checksum
             * @memberof hearsay.v1.Envelope
             * @instance
             */
            Envelope.prototype.checksum = 0;

            // OneOf field names bound to virtual getters and setters
            let $oneOfFields;

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Envelope.prototype, "_summary", {
                get: $util.oneOfGetter($oneOfFields = ["summary"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            // Virtual OneOf for proto3 optional field
            $Object.defineProperty(Envelope.prototype, "_update", {
                get: $util.oneOfGetter($oneOfFields = ["update"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            /**
             * Encodes the specified Envelope message. Does not implicitly {@link hearsay.v1.Envelope.verify|verify} messages.
             * @function encode
             * @memberof hearsay.v1.Envelope
             * @static
             * @param {hearsay.v1.Envelope.$Properties} m Envelope message or plain object to encode
             * @param {$protobuf.Writer} [w] Writer to encode to
             * @returns {$protobuf.Writer} Writer
             */
            Envelope.encode = function (m, w, q) {
                if (!w)
                    w = $Writer.create();
                if (q === $undefined)
                    q = 0;
                if (q > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (m.from != null && $Object.hasOwnProperty.call(m, "from") && m.from !== "")
                    w.uint32(/* id 1, wireType 2 =*/10).string(m.from);
                if (m.generation != null && $Object.hasOwnProperty.call(m, "generation") && m.generation !== 0)
                    w.uint32(/* id 2, wireType 0 =*/16).uint32(m.generation);
                if (m.seq != null && $Object.hasOwnProperty.call(m, "seq") && m.seq !== 0)
                    w.uint32(/* id 3, wireType 0 =*/24).uint32(m.seq);
                if (m.lamport != null && $Object.hasOwnProperty.call(m, "lamport") && m.lamport !== 0)
                    w.uint32(/* id 4, wireType 0 =*/32).uint32(m.lamport);
                if (m.wantsUpdate != null && $Object.hasOwnProperty.call(m, "wantsUpdate") && m.wantsUpdate !== false)
                    w.uint32(/* id 5, wireType 0 =*/40).bool(m.wantsUpdate);
                if (m.offersUpdate != null && $Object.hasOwnProperty.call(m, "offersUpdate") && m.offersUpdate !== false)
                    w.uint32(/* id 6, wireType 0 =*/48).bool(m.offersUpdate);
                if (m.summary != null && $Object.hasOwnProperty.call(m, "summary"))
                    w.uint32(/* id 7, wireType 2 =*/58).bytes(m.summary);
                if (m.update != null && $Object.hasOwnProperty.call(m, "update"))
                    w.uint32(/* id 8, wireType 2 =*/66).bytes(m.update);
                if (m.request != null && $Object.hasOwnProperty.call(m, "request"))
                    $root.hearsay.v1.UpdateRequest.encode(m.request, w.uint32(/* id 9, wireType 2 =*/74).fork(), q + 1).ldelim();
                if (m.replyTo != null && $Object.hasOwnProperty.call(m, "replyTo") && m.replyTo !== 0)
                    w.uint32(/* id 10, wireType 0 =*/80).uint32(m.replyTo);
                if (m.name != null && $Object.hasOwnProperty.call(m, "name") && m.name !== "")
                    w.uint32(/* id 11, wireType 2 =*/90).string(m.name);
                if (m.data != null && $Object.hasOwnProperty.call(m, "data") && m.data !== "")
                    w.uint32(/* id 12, wireType 2 =*/98).string(m.data);
                if (m.checksum != null && $Object.hasOwnProperty.call(m, "checksum") && m.checksum !== 0)
                    w.uint32(/* id 15, wireType 5 =*/125).fixed32(m.checksum);
                if (m.$unknowns != null && $Object.hasOwnProperty.call(m, "$unknowns"))
                    for (var i = 0; i < m.$unknowns.length; ++i)
                        w.raw(m.$unknowns[i]);
                return w;
            };

            /**
             * Decodes an Envelope message from the specified reader or buffer.
             * @function decode
             * @memberof hearsay.v1.Envelope
             * @static
             * @param {$protobuf.Reader|Uint8Array} r Reader or buffer to decode from
             * @param {number} [l] Message length if known beforehand
             * @returns {hearsay.v1.Envelope & hearsay.v1.Envelope.$Shape} Envelope
             * @throws {Error} If the payload is not a reader or valid buffer
             * @throws {$protobuf.util.ProtocolError} If required fields are missing
             */
            Envelope.decode = function (r, l, z, q, g) {
                if (!(r instanceof $Reader))
                    r = $Reader.create(r);
                if (q === $undefined)
                    q = 0;
                if (q > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                var c, m, v;
                if (l === $undefined)
                    c = r.len;
                else {
                    c = r.pos + l;
                    if (c > r.len)
                        throw $RangeError("index out of range");
                    l = r.len;
                    r.len = c;
                }
                m = g || new $root.hearsay.v1.Envelope();
                while (r.pos < c) {
                    var s = r.pos;
                    var t = r.tag();
                    if (t === z) {
                        z = $undefined;
                        break;
                    }
                    var u = t & 7;
                    switch (t >>>= 3) {
                    case 1: {
                            if (u !== 2)
                                break;
                            if ((v = r.stringVerify()).length)
                                m.from = v;
                            else
                                delete m.from;
                            continue;
                        }
                    case 2: {
                            if (u !== 0)
                                break;
                            if (v = r.uint32())
                                m.generation = v;
                            else
                                delete m.generation;
                            continue;
                        }
                    case 3: {
                            if (u !== 0)
                                break;
                            if (v = r.uint32())
                                m.seq = v;
                            else
                                delete m.seq;
                            continue;
                        }
                    case 4: {
                            if (u !== 0)
                                break;
                            if (v = r.uint32())
                                m.lamport = v;
                            else
                                delete m.lamport;
                            continue;
                        }
                    case 5: {
                            if (u !== 0)
                                break;
                            if (v = r.bool())
                                m.wantsUpdate = v;
                            else
                                delete m.wantsUpdate;
                            continue;
                        }
                    case 6: {
                            if (u !== 0)
                                break;
                            if (v = r.bool())
                                m.offersUpdate = v;
                            else
                                delete m.offersUpdate;
                            continue;
                        }
                    case 7: {
                            if (u !== 2)
                                break;
                            m.summary = r.bytes();
                            m._summary = "summary";
                            continue;
                        }
                    case 8: {
                            if (u !== 2)
                                break;
                            m.update = r.bytes();
                            m._update = "update";
                            continue;
                        }
                    case 9: {
                            if (u !== 2)
                                break;
                            m.request = $root.hearsay.v1.UpdateRequest.decode(r, r.size(), $undefined, q + 1, m.request);
                            continue;
                        }
                    case 10: {
                            if (u !== 0)
                                break;
                            if (v = r.uint32())
                                m.replyTo = v;
                            else
                                delete m.replyTo;
                            continue;
                        }
                    case 11: {
                            if (u !== 2)
                                break;
                            if ((v = r.stringVerify()).length)
                                m.name = v;
                            else
                                delete m.name;
                            continue;
                        }
                    case 12: {
                            if (u !== 2)
                                break;
                            if ((v = r.stringVerify()).length)
                                m.data = v;
                            else
                                delete m.data;
                            continue;
                        }
                    case 15: {
                            if (u !== 5)
                                break;
                            if (v = r.fixed32())
                                m.checksum = v;
                            else
                                delete m.checksum;
                            continue;
                        }
                    }
                    r.skipType(u, q, t);
                    if (!r.discardUnknown) {
                        $util.makeProp(m, "$unknowns", false);
                        (m.$unknowns || (m.$unknowns = [])).push(r.raw(s, r.pos));
                    }
                }
                if (l !== $undefined) {
                    if (r.pos !== c)
                        throw $RangeError("index out of range");
                    r.len = l;
                }
                if (z !== $undefined)
                    throw $Error("missing end group");
                return m;
            };

            return Envelope;
        })();

        v1.UpdateRequest = (function() {

            /**
             * Properties of an UpdateRequest.
             * @typedef {Object} hearsay.v1.UpdateRequest.$Properties
             * @property {number|null} [stripes] UpdateRequest stripes
             * @property {number|null} [start] UpdateRequest start
             * @property {number|null} [bytesMax] UpdateRequest bytesMax
             * @property {Array.<Uint8Array>} [$unknowns] Unknown fields preserved while decoding when enabled
             */

            /**
             * Properties of an UpdateRequest.
             * @memberof hearsay.v1
             * @interface IUpdateRequest
             * @augments hearsay.v1.UpdateRequest.$Properties
             * @deprecated Use hearsay.v1.UpdateRequest.$Properties instead.
             */

            /**
             * Shape of an UpdateRequest.
             * @typedef {hearsay.v1.UpdateRequest.$Properties} hearsay.v1.UpdateRequest.$Shape
             */

            /**
             * Constructs a new UpdateRequest.
             * @memberof hearsay.v1
             * @classdesc Represents an UpdateRequest.
             * @constructor
             * @param {hearsay.v1.UpdateRequest.$Properties=} [p] Properties to set
             * @property {Array.<Uint8Array>} [$unknowns] Unknown fields preserved while decoding when enabled
             */
            const UpdateRequest = function (p) {
                if (p)
                    for (var ks = $Object.keys(p), i = 0; i < ks.length; ++i)
                        if (p[ks[i]] != null && ks[i] !== "__proto__")
                            this[ks[i]] = p[ks[i]];
            };

            /**
             * UpdateRequest stripes.
             * @member {number} stripes
             * @memberof hearsay.v1.UpdateRequest
             * @instance
             */
            UpdateRequest.prototype.stripes = 0;

            /**
             * UpdateRequest start.
             * @member {number} start
             * @memberof hearsay.v1.UpdateRequest
             * @instance
             */
            UpdateRequest.prototype.start = 0;

            /**
             * UpdateRequest bytesMax.
             * @member {number} bytesMax
             * @memberof hearsay.v1.UpdateRequest
             * @instance
             */
            UpdateRequest.prototype.bytesMax = 0;

            /**
             * Encodes the specified UpdateRequest message. Does not implicitly {@link hearsay.v1.UpdateRequest.verify|verify} messages.
             * @function encode
             * @memberof hearsay.v1.UpdateRequest
             * @static
             * @param {hearsay.v1.UpdateRequest.$Properties} m UpdateRequest message or plain object to encode
             * @param {$protobuf.Writer} [w] Writer to encode to
             * @returns {$protobuf.Writer} Writer
             */
            UpdateRequest.encode = function (m, w, q) {
                if (!w)
                    w = $Writer.create();
                if (q === $undefined)
                    q = 0;
                if (q > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (m.stripes != null && $Object.hasOwnProperty.call(m, "stripes") && m.stripes !== 0)
                    w.uint32(/* id 1, wireType 5 =*/13).fixed32(m.stripes);
                if (m.start != null && $Object.hasOwnProperty.call(m, "start") && m.start !== 0)
                    w.uint32(/* id 2, wireType 0 =*/16).uint32(m.start);
                if (m.bytesMax != null && $Object.hasOwnProperty.call(m, "bytesMax") && m.bytesMax !== 0)
                    w.uint32(/* id 3, wireType 0 =*/24).uint32(m.bytesMax);
                if (m.$unknowns != null && $Object.hasOwnProperty.call(m, "$unknowns"))
                    for (var i = 0; i < m.$unknowns.length; ++i)
                        w.raw(m.$unknowns[i]);
                return w;
            };

            /**
             * Decodes an UpdateRequest message from the specified reader or buffer.
             * @function decode
             * @memberof hearsay.v1.UpdateRequest
             * @static
             * @param {$protobuf.Reader|Uint8Array} r Reader or buffer to decode from
             * @param {number} [l] Message length if known beforehand
             * @returns {hearsay.v1.UpdateRequest & hearsay.v1.UpdateRequest.$Shape} UpdateRequest
             * @throws {Error} If the payload is not a reader or valid buffer
             * @throws {$protobuf.util.ProtocolError} If required fields are missing
             */
            UpdateRequest.decode = function (r, l, z, q, g) {
                if (!(r instanceof $Reader))
                    r = $Reader.create(r);
                if (q === $undefined)
                    q = 0;
                if (q > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                var c, m, v;
                if (l === $undefined)
                    c = r.len;
                else {
                    c = r.pos + l;
                    if (c > r.len)
                        throw $RangeError("index out of range");
                    l = r.len;
                    r.len = c;
                }
                m = g || new $root.hearsay.v1.UpdateRequest();
                while (r.pos < c) {
                    var s = r.pos;
                    var t = r.tag();
                    if (t === z) {
                        z = $undefined;
                        break;
                    }
                    var u = t & 7;
                    switch (t >>>= 3) {
                    case 1: {
                            if (u !== 5)
                                break;
                            if (v = r.fixed32())
                                m.stripes = v;
                            else
                                delete m.stripes;
                            continue;
                        }
                    case 2: {
                            if (u !== 0)
                                break;
                            if (v = r.uint32())
                                m.start = v;
                            else
                                delete m.start;
                            continue;
                        }
                    case 3: {
                            if (u !== 0)
                                break;
                            if (v = r.uint32())
                                m.bytesMax = v;
                            else
                                delete m.bytesMax;
                            continue;
                        }
                    }
                    r.skipType(u, q, t);
                    if (!r.discardUnknown) {
                        $util.makeProp(m, "$unknowns", false);
                        (m.$unknowns || (m.$unknowns = [])).push(r.raw(s, r.pos));
                    }
                }
                if (l !== $undefined) {
                    if (r.pos !== c)
                        throw $RangeError("index out of range");
                    r.len = l;
                }
                if (z !== $undefined)
                    throw $Error("missing end group");
                return m;
            };

            return UpdateRequest;
        })();

        v1.Batch = (function() {

            /**
             * Properties of a Batch.
             * @typedef {Object} hearsay.v1.Batch.$Properties
             * @property {Array.<Uint8Array>|null} [envelopes] Batch envelopes
             * @property {Array.<Uint8Array>} [$unknowns] Unknown fields preserved while decoding when enabled
             */

            /**
             * Properties of a Batch.
             * @memberof hearsay.v1
             * @interface IBatch
             * @augments hearsay.v1.Batch.$Properties
             * @deprecated Use hearsay.v1.Batch.$Properties instead.
             */

            /**
             * Shape of a Batch.
             * @typedef {hearsay.v1.Batch.$Properties} hearsay.v1.Batch.$Shape
             */

            /**
             * Constructs a new Batch.
             * @memberof hearsay.v1
             * @classdesc Represents a Batch.
             * @constructor
             * @param {hearsay.v1.Batch.$Properties=} [p] Properties to set
             * @property {Array.<Uint8Array>} [$unknowns] Unknown fields preserved while decoding when enabled
             */
            const Batch = function (p) {
                this.envelopes = [];
                if (p)
                    for (var ks = $Object.keys(p), i = 0; i < ks.length; ++i)
                        if (p[ks[i]] != null && ks[i] !== "__proto__")
                            this[ks[i]] = p[ks[i]];
            };

            /**
             * Batch envelopes.
             * @member {Array.<Uint8Array>} envelopes
             * @memberof hearsay.v1.Batch
             * @instance
             */
            Batch.prototype.envelopes = $util.emptyArray;

            /**
             * Encodes the specified Batch message. Does not implicitly {@link hearsay.v1.Batch.verify|verify} messages.
             * @function encode
             * @memberof hearsay.v1.Batch
             * @static
             * @param {hearsay.v1.Batch.$Properties} m Batch message or plain object to encode
             * @param {$protobuf.Writer} [w] Writer to encode to
             * @returns {$protobuf.Writer} Writer
             */
            Batch.encode = function (m, w, q) {
                if (!w)
                    w = $Writer.create();
                if (q === $undefined)
                    q = 0;
                if (q > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (m.envelopes != null && m.envelopes.length) {
                    for (var i = 0; i < m.envelopes.length; ++i)
                        w.uint32(/* id 1, wireType 2 =*/10).bytes(m.envelopes[i]);
                }
                if (m.$unknowns != null && $Object.hasOwnProperty.call(m, "$unknowns"))
                    for (var i = 0; i < m.$unknowns.length; ++i)
                        w.raw(m.$unknowns[i]);
                return w;
            };

            /**
             * Decodes a Batch message from the specified reader or buffer.
             * @function decode
             * @memberof hearsay.v1.Batch
             * @static
             * @param {$protobuf.Reader|Uint8Array} r Reader or buffer to decode from
             * @param {number} [l] Message length if known beforehand
             * @returns {hearsay.v1.Batch & hearsay.v1.Batch.$Shape} Batch
             * @throws {Error} If the payload is not a reader or valid buffer
             * @throws {$protobuf.util.ProtocolError} If required fields are missing
             */
            Batch.decode = function (r, l, z, q, g) {
                if (!(r instanceof $Reader))
                    r = $Reader.create(r);
                if (q === $undefined)
                    q = 0;
                if (q > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                var c, m;
                if (l === $undefined)
                    c = r.len;
                else {
                    c = r.pos + l;
                    if (c > r.len)
                        throw $RangeError("index out of range");
                    l = r.len;
                    r.len = c;
                }
                m = g || new $root.hearsay.v1.Batch();
                while (r.pos < c) {
                    var s = r.pos;
                    var t = r.tag();
                    if (t === z) {
                        z = $undefined;
                        break;
                    }
                    var u = t & 7;
                    switch (t >>>= 3) {
                    case 1: {
                            if (u !== 2)
                                break;
                            if (!(m.envelopes && m.envelopes.length))
                                m.envelopes = [];
                            m.envelopes.push(r.bytes());
                            continue;
                        }
                    }
                    r.skipType(u, q, t);
                    if (!r.discardUnknown) {
                        $util.makeProp(m, "$unknowns", false);
                        (m.$unknowns || (m.$unknowns = [])).push(r.raw(s, r.pos));
                    }
                }
                if (l !== $undefined) {
                    if (r.pos !== c)
                        throw $RangeError("index out of range");
                    r.len = l;
                }
                if (z !== $undefined)
                    throw $Error("missing end group");
                return m;
            };

            return Batch;
        })();

        v1.Summary = (function() {

            /**
             * Properties of a Summary.
             * @typedef {Object} hearsay.v1.Summary.$Properties
             * @property {number|null} [wordCount] Summary wordCount
             * @property {Uint8Array|null} [known] Summary known
             * @property {number|null} [skippedBytes] Summary skippedBytes
             * @property {Array.<Uint8Array>} [$unknowns] Unknown fields preserved while decoding when enabled
             */

            /**
             * Properties of a Summary.
             * @memberof hearsay.v1
             * @interface ISummary
             * @augments hearsay.v1.Summary.$Properties
             * @deprecated Use hearsay.v1.Summary.$Properties instead.
             */

            /**
             * Shape of a Summary.
             * @typedef {hearsay.v1.Summary.$Properties} hearsay.v1.Summary.$Shape
             */

            /**
             * Constructs a new Summary.
             * @memberof hearsay.v1
             * @classdesc Represents a Summary.
             * @constructor
             * @param {hearsay.v1.Summary.$Properties=} [p] Properties to set
             * @property {Array.<Uint8Array>} [$unknowns] Unknown fields preserved while decoding when enabled
             */
            const Summary = function (p) {
                if (p)
                    for (var ks = $Object.keys(p), i = 0; i < ks.length; ++i)
                        if (p[ks[i]] != null && ks[i] !== "__proto__")
                            this[ks[i]] = p[ks[i]];
            };

            /**
             * Summary wordCount.
             * @member {number} wordCount
             * @memberof hearsay.v1.Summary
             * @instance
             */
            Summary.prototype.wordCount = 0;

            /**
             * Summary known.
             * @member {Uint8Array} known
             * @memberof hearsay.v1.Summary
             * @instance
             */
            Summary.prototype.known = $util.newBuffer([]);

            /**
             * Summary skippedBytes.
             * @member {number} skippedBytes
             * @memberof hearsay.v1.Summary
             * @instance
             */
            Summary.prototype.skippedBytes = 0;

            /**
             * Encodes the specified Summary message. Does not implicitly {@link hearsay.v1.Summary.verify|verify} messages.
             * @function encode
             * @memberof hearsay.v1.Summary
             * @static
             * @param {hearsay.v1.Summary.$Properties} m Summary message or plain object to encode
             * @param {$protobuf.Writer} [w] Writer to encode to
             * @returns {$protobuf.Writer} Writer
             */
            Summary.encode = function (m, w, q) {
                if (!w)
                    w = $Writer.create();
                if (q === $undefined)
                    q = 0;
                if (q > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (m.wordCount != null && $Object.hasOwnProperty.call(m, "wordCount") && m.wordCount !== 0)
                    w.uint32(/* id 1, wireType 0 =*/8).uint32(m.wordCount);
                if (m.known != null && $Object.hasOwnProperty.call(m, "known") && m.known.length)
                    w.uint32(/* id 2, wireType 2 =*/18).bytes(m.known);
                if (m.skippedBytes != null && $Object.hasOwnProperty.call(m, "skippedBytes") && m.skippedBytes !== 0)
                    w.uint32(/* id 3, wireType 0 =*/24).uint32(m.skippedBytes);
                if (m.$unknowns != null && $Object.hasOwnProperty.call(m, "$unknowns"))
                    for (var i = 0; i < m.$unknowns.length; ++i)
                        w.raw(m.$unknowns[i]);
                return w;
            };

            /**
             * Decodes a Summary message from the specified reader or buffer.
             * @function decode
             * @memberof hearsay.v1.Summary
             * @static
             * @param {$protobuf.Reader|Uint8Array} r Reader or buffer to decode from
             * @param {number} [l] Message length if known beforehand
             * @returns {hearsay.v1.Summary & hearsay.v1.Summary.$Shape} Summary
             * @throws {Error} If the payload is not a reader or valid buffer
             * @throws {$protobuf.util.ProtocolError} If required fields are missing
             */
            Summary.decode = function (r, l, z, q, g) {
                if (!(r instanceof $Reader))
                    r = $Reader.create(r);
                if (q === $undefined)
                    q = 0;
                if (q > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                var c, m, v;
                if (l === $undefined)
                    c = r.len;
                else {
                    c = r.pos + l;
                    if (c > r.len)
                        throw $RangeError("index out of range");
                    l = r.len;
                    r.len = c;
                }
                m = g || new $root.hearsay.v1.Summary();
                while (r.pos < c) {
                    var s = r.pos;
                    var t = r.tag();
                    if (t === z) {
                        z = $undefined;
                        break;
                    }
                    var u = t & 7;
                    switch (t >>>= 3) {
                    case 1: {
                            if (u !== 0)
                                break;
                            if (v = r.uint32())
                                m.wordCount = v;
                            else
                                delete m.wordCount;
                            continue;
                        }
                    case 2: {
                            if (u !== 2)
                                break;
                            if ((v = r.bytes()).length)
                                m.known = v;
                            else
                                delete m.known;
                            continue;
                        }
                    case 3: {
                            if (u !== 0)
                                break;
                            if (v = r.uint32())
                                m.skippedBytes = v;
                            else
                                delete m.skippedBytes;
                            continue;
                        }
                    }
                    r.skipType(u, q, t);
                    if (!r.discardUnknown) {
                        $util.makeProp(m, "$unknowns", false);
                        (m.$unknowns || (m.$unknowns = [])).push(r.raw(s, r.pos));
                    }
                }
                if (l !== $undefined) {
                    if (r.pos !== c)
                        throw $RangeError("index out of range");
                    r.len = l;
                }
                if (z !== $undefined)
                    throw $Error("missing end group");
                return m;
            };

            return Summary;
        })();

        v1.Word = (function() {

            /**
             * Properties of a Word.
             * @typedef {Object} hearsay.v1.Word.$Properties
             * @property {number|null} [index] Word index
             * @property {Uint8Array|null} [value] Word value
             * @property {Array.<Uint8Array>} [$unknowns] Unknown fields preserved while decoding when enabled
             */

            /**
             * Properties of a Word.
             * @memberof hearsay.v1
             * @interface IWord
             * @augments hearsay.v1.Word.$Properties
             * @deprecated Use hearsay.v1.Word.$Properties instead.
             */

            /**
             * Shape of a Word.
             * @typedef {hearsay.v1.Word.$Properties} hearsay.v1.Word.$Shape
             */

            /**
             * Constructs a new Word.
             * @memberof hearsay.v1
             * @classdesc Represents a Word.
             * @constructor
             * @param {hearsay.v1.Word.$Properties=} [p] Properties to set
             * @property {Array.<Uint8Array>} [$unknowns] Unknown fields preserved while decoding when enabled
             */
            const Word = function (p) {
                if (p)
                    for (var ks = $Object.keys(p), i = 0; i < ks.length; ++i)
                        if (p[ks[i]] != null && ks[i] !== "__proto__")
                            this[ks[i]] = p[ks[i]];
            };

            /**
             * Word index.
             * @member {number} index
             * @memberof hearsay.v1.Word
             * @instance
             */
            Word.prototype.index = 0;

            /**
             * Word value.
             * @member {Uint8Array} value
             * @memberof hearsay.v1.Word
             * @instance
             */
            Word.prototype.value = $util.newBuffer([]);

            /**
             * Encodes the specified Word message. Does not implicitly {@link hearsay.v1.Word.verify|verify} messages.
             * @function encode
             * @memberof hearsay.v1.Word
             * @static
             * @param {hearsay.v1.Word.$Properties} m Word message or plain object to encode
             * @param {$protobuf.Writer} [w] Writer to encode to
             * @returns {$protobuf.Writer} Writer
             */
            Word.encode = function (m, w, q) {
                if (!w)
                    w = $Writer.create();
                if (q === $undefined)
                    q = 0;
                if (q > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (m.index != null && $Object.hasOwnProperty.call(m, "index") && m.index !== 0)
                    w.uint32(/* id 1, wireType 0 =*/8).uint32(m.index);
                if (m.value != null && $Object.hasOwnProperty.call(m, "value") && m.value.length)
                    w.uint32(/* id 2, wireType 2 =*/18).bytes(m.value);
                if (m.$unknowns != null && $Object.hasOwnProperty.call(m, "$unknowns"))
                    for (var i = 0; i < m.$unknowns.length; ++i)
                        w.raw(m.$unknowns[i]);
                return w;
            };

            /**
             * Decodes a Word message from the specified reader or buffer.
             * @function decode
             * @memberof hearsay.v1.Word
             * @static
             * @param {$protobuf.Reader|Uint8Array} r Reader or buffer to decode from
             * @param {number} [l] Message length if known beforehand
             * @returns {hearsay.v1.Word & hearsay.v1.Word.$Shape} Word
             * @throws {Error} If the payload is not a reader or valid buffer
             * @throws {$protobuf.util.ProtocolError} If required fields are missing
             */
            Word.decode = function (r, l, z, q, g) {
                if (!(r instanceof $Reader))
                    r = $Reader.create(r);
                if (q === $undefined)
                    q = 0;
                if (q > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                var c, m, v;
                if (l === $undefined)
                    c = r.len;
                else {
                    c = r.pos + l;
                    if (c > r.len)
                        throw $RangeError("index out of range");
                    l = r.len;
                    r.len = c;
                }
                m = g || new $root.hearsay.v1.Word();
                while (r.pos < c) {
                    var s = r.pos;
                    var t = r.tag();
                    if (t === z) {
                        z = $undefined;
                        break;
                    }
                    var u = t & 7;
                    switch (t >>>= 3) {
                    case 1: {
                            if (u !== 0)
                                break;
                            if (v = r.uint32())
                                m.index = v;
                            else
                                delete m.index;
                            continue;
                        }
                    case 2: {
                            if (u !== 2)
                                break;
                            if ((v = r.bytes()).length)
                                m.value = v;
                            else
                                delete m.value;
                            continue;
                        }
                    }
                    r.skipType(u, q, t);
                    if (!r.discardUnknown) {
                        $util.makeProp(m, "$unknowns", false);
                        (m.$unknowns || (m.$unknowns = [])).push(r.raw(s, r.pos));
                    }
                }
                if (l !== $undefined) {
                    if (r.pos !== c)
                        throw $RangeError("index out of range");
                    r.len = l;
                }
                if (z !== $undefined)
                    throw $Error("missing end group");
                return m;
            };

            return Word;
        })();

        v1.Update = (function() {

            /**
             * Properties of an Update.
             * @typedef {Object} hearsay.v1.Update.$Properties
             * @property {Array.<hearsay.v1.Word.$Properties>|null} [words] Update words
             * @property {Array.<Uint8Array>} [$unknowns] Unknown fields preserved while decoding when enabled
             */

            /**
             * Properties of an Update.
             * @memberof hearsay.v1
             * @interface IUpdate
             * @augments hearsay.v1.Update.$Properties
             * @deprecated Use hearsay.v1.Update.$Properties instead.
             */

            /**
             * Shape of an Update.
             * @typedef {hearsay.v1.Update.$Properties} hearsay.v1.Update.$Shape
             */

            /**
             * Constructs a new Update.
             * @memberof hearsay.v1
             * @classdesc Represents an Update.
             * @constructor
             * @param {hearsay.v1.Update.$Properties=} [p] Properties to set
             * @property {Array.<Uint8Array>} [$unknowns] Unknown fields preserved while decoding when enabled
             */
            const Update = function (p) {
                this.words = [];
                if (p)
                    for (var ks = $Object.keys(p), i = 0; i < ks.length; ++i)
                        if (p[ks[i]] != null && ks[i] !== "__proto__")
                            this[ks[i]] = p[ks[i]];
            };

            /**
             * Update words.
             * @member {Array.<hearsay.v1.Word.$Properties>} words
             * @memberof hearsay.v1.Update
             * @instance
             */
            Update.prototype.words = $util.emptyArray;

            /**
             * Encodes the specified Update message. Does not implicitly {@link hearsay.v1.Update.verify|verify} messages.
             * @function encode
             * @memberof hearsay.v1.Update
             * @static
             * @param {hearsay.v1.Update.$Properties} m Update message or plain object to encode
             * @param {$protobuf.Writer} [w] Writer to encode to
             * @returns {$protobuf.Writer} Writer
             */
            Update.encode = function (m, w, q) {
                if (!w)
                    w = $Writer.create();
                if (q === $undefined)
                    q = 0;
                if (q > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (m.words != null && m.words.length) {
                    for (var i = 0; i < m.words.length; ++i)
                        $root.hearsay.v1.Word.encode(m.words[i], w.uint32(/* id 1, wireType 2 =*/10).fork(), q + 1).ldelim();
                }
                if (m.$unknowns != null && $Object.hasOwnProperty.call(m, "$unknowns"))
                    for (var i = 0; i < m.$unknowns.length; ++i)
                        w.raw(m.$unknowns[i]);
                return w;
            };

            /**
             * Decodes an Update message from the specified reader or buffer.
             * @function decode
             * @memberof hearsay.v1.Update
             * @static
             * @param {$protobuf.Reader|Uint8Array} r Reader or buffer to decode from
             * @param {number} [l] Message length if known beforehand
             * @returns {hearsay.v1.Update & hearsay.v1.Update.$Shape} Update
             * @throws {Error} If the payload is not a reader or valid buffer
             * @throws {$protobuf.util.ProtocolError} If required fields are missing
             */
            Update.decode = function (r, l, z, q, g) {
                if (!(r instanceof $Reader))
                    r = $Reader.create(r);
                if (q === $undefined)
                    q = 0;
                if (q > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                var c, m;
                if (l === $undefined)
                    c = r.len;
                else {
                    c = r.pos + l;
                    if (c > r.len)
                        throw $RangeError("index out of range");
                    l = r.len;
                    r.len = c;
                }
                m = g || new $root.hearsay.v1.Update();
                while (r.pos < c) {
                    var s = r.pos;
                    var t = r.tag();
                    if (t === z) {
                        z = $undefined;
                        break;
                    }
                    var u = t & 7;
                    switch (t >>>= 3) {
                    case 1: {
                            if (u !== 2)
                                break;
                            if (!(m.words && m.words.length))
                                m.words = [];
                            m.words.push($root.hearsay.v1.Word.decode(r, r.size(), $undefined, q + 1));
                            continue;
                        }
                    }
                    r.skipType(u, q, t);
                    if (!r.discardUnknown) {
                        $util.makeProp(m, "$unknowns", false);
                        (m.$unknowns || (m.$unknowns = [])).push(r.raw(s, r.pos));
                    }
                }
                if (l !== $undefined) {
                    if (r.pos !== c)
                        throw $RangeError("index out of range");
                    r.len = l;
                }
                if (z !== $undefined)
                    throw $Error("missing end group");
                return m;
            };

            return Update;
        })();

        v1.ChatRecord = (function() {

            /**
             * Properties of a ChatRecord.
             * @typedef {Object} hearsay.v1.ChatRecord.$Properties
             * @property {string|null} [author] ChatRecord author
             * @property {number|null} [seq] ChatRecord seq
             * @property {Array.<hearsay.v1.ChatHead.$Properties>|null} [seen] ChatRecord seen
             * @property {number|null} [orderMs] ChatRecord orderMs
             * @property {number|null} [wallMs] ChatRecord wallMs
             * @property {string|null} [signature] ChatRecord signature
             * @property {string|null} [joined] ChatRecord joined
             * @property {string|null} [named] ChatRecord named
             * @property {boolean|null} [left] ChatRecord left
             * @property {string|null} [message] ChatRecord message
             * @property {string|null} [binding] ChatRecord binding
             * @property {"joined"|"named"|"left"|"message"|"binding"} [event] ChatRecord event
             * @property {Array.<Uint8Array>} [$unknowns] Unknown fields preserved while decoding when enabled
             */

            /**
             * Properties of a ChatRecord.
             * @memberof hearsay.v1
             * @interface IChatRecord
             * @augments hearsay.v1.ChatRecord.$Properties
             * @deprecated Use hearsay.v1.ChatRecord.$Properties instead.
             */

            /**
             * Narrowed shape of a ChatRecord.
             * @typedef {{
             *   author?: string|null;
             *   seq?: number|null;
             *   seen?: Array.<hearsay.v1.ChatHead.$Shape>|null;
             *   orderMs?: number|null;
             *   wallMs?: number|null;
             *   signature?: string|null;
             *   joined?: string|null;
             *   named?: string|null;
             *   left?: boolean|null;
             *   message?: string|null;
             *   binding?: string|null;
             *   $unknowns?: Array.<Uint8Array>;
             * } & (
             *   ({ event?: undefined; joined?: null; named?: null; left?: null; message?: null; binding?: null }|{ event?: "joined"; joined: string; named?: null; left?: null; message?: null; binding?: null }|{ event?: "named"; joined?: null; named: string; left?: null; message?: null; binding?: null }|{ event?: "left"; joined?: null; named?: null; left: boolean; message?: null; binding?: null }|{ event?: "message"; joined?: null; named?: null; left?: null; message: string; binding?: null }|{ event?: "binding"; joined?: null; named?: null; left?: null; message?: null; binding: string })
             * )} hearsay.v1.ChatRecord.$Shape
             */

            /**
             * Constructs a new ChatRecord.
             * @memberof hearsay.v1
             * @classdesc Represents a ChatRecord.
             * @constructor
             * @param {hearsay.v1.ChatRecord.$Properties=} [p] Properties to set
             * @property {Array.<Uint8Array>} [$unknowns] Unknown fields preserved while decoding when enabled
             */
            const ChatRecord = function (p) {
                this.seen = [];
                if (p)
                    for (var ks = $Object.keys(p), i = 0; i < ks.length; ++i)
                        if (p[ks[i]] != null && ks[i] !== "__proto__")
                            this[ks[i]] = p[ks[i]];
            };

            /**
             * ChatRecord author.
             * @member {string} author
             * @memberof hearsay.v1.ChatRecord
             * @instance
             */
            ChatRecord.prototype.author = "";

            /**
             * ChatRecord seq.
             * @member {number} seq
             * @memberof hearsay.v1.ChatRecord
             * @instance
             */
            ChatRecord.prototype.seq = 0;

            /**
             * ChatRecord seen.
             * @member {Array.<hearsay.v1.ChatHead.$Properties>} seen
             * @memberof hearsay.v1.ChatRecord
             * @instance
             */
            ChatRecord.prototype.seen = $util.emptyArray;

            /**
             * ChatRecord orderMs.
             * @member {number} orderMs
             * @memberof hearsay.v1.ChatRecord
             * @instance
             */
            ChatRecord.prototype.orderMs = 0;

            /**
             * ChatRecord wallMs.
             * @member {number} wallMs
             * @memberof hearsay.v1.ChatRecord
             * @instance
             */
            ChatRecord.prototype.wallMs = 0;

            /**
             * ChatRecord signature.
             * @member {string} signature
             * @memberof hearsay.v1.ChatRecord
             * @instance
             */
            ChatRecord.prototype.signature = "";

            /**
             * ChatRecord joined.
             * @member {string|null|undefined} joined
             * @memberof hearsay.v1.ChatRecord
             * @instance
             */
            ChatRecord.prototype.joined = null;

            /**
             * ChatRecord named.
             * @member {string|null|undefined} named
             * @memberof hearsay.v1.ChatRecord
             * @instance
             */
            ChatRecord.prototype.named = null;

            /**
             * ChatRecord left.
             * @member {boolean|null|undefined} left
             * @memberof hearsay.v1.ChatRecord
             * @instance
             */
            ChatRecord.prototype.left = null;

            /**
             * ChatRecord message.
             * @member {string|null|undefined} message
             * @memberof hearsay.v1.ChatRecord
             * @instance
             */
            ChatRecord.prototype.message = null;

            /**
             * ChatRecord binding.
             * @member {string|null|undefined} binding
             * @memberof hearsay.v1.ChatRecord
             * @instance
             */
            ChatRecord.prototype.binding = null;

            // OneOf field names bound to virtual getters and setters
            let $oneOfFields;

            /**
             * ChatRecord event.
             * @member {"joined"|"named"|"left"|"message"|"binding"|undefined} event
             * @memberof hearsay.v1.ChatRecord
             * @instance
             */
            $Object.defineProperty(ChatRecord.prototype, "event", {
                get: $util.oneOfGetter($oneOfFields = ["joined", "named", "left", "message", "binding"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            /**
             * Encodes the specified ChatRecord message. Does not implicitly {@link hearsay.v1.ChatRecord.verify|verify} messages.
             * @function encode
             * @memberof hearsay.v1.ChatRecord
             * @static
             * @param {hearsay.v1.ChatRecord.$Properties} m ChatRecord message or plain object to encode
             * @param {$protobuf.Writer} [w] Writer to encode to
             * @returns {$protobuf.Writer} Writer
             */
            ChatRecord.encode = function (m, w, q) {
                if (!w)
                    w = $Writer.create();
                if (q === $undefined)
                    q = 0;
                if (q > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (m.author != null && $Object.hasOwnProperty.call(m, "author") && m.author !== "")
                    w.uint32(/* id 1, wireType 2 =*/10).string(m.author);
                if (m.seq != null && $Object.hasOwnProperty.call(m, "seq") && m.seq !== 0)
                    w.uint32(/* id 2, wireType 0 =*/16).uint32(m.seq);
                if (m.seen != null && m.seen.length) {
                    for (var i = 0; i < m.seen.length; ++i)
                        $root.hearsay.v1.ChatHead.encode(m.seen[i], w.uint32(/* id 3, wireType 2 =*/26).fork(), q + 1).ldelim();
                }
                if (m.orderMs != null && $Object.hasOwnProperty.call(m, "orderMs") && !$Object.is(m.orderMs, 0))
                    w.uint32(/* id 4, wireType 1 =*/33).double(m.orderMs);
                if (m.wallMs != null && $Object.hasOwnProperty.call(m, "wallMs") && !$Object.is(m.wallMs, 0))
                    w.uint32(/* id 5, wireType 1 =*/41).double(m.wallMs);
                if (m.signature != null && $Object.hasOwnProperty.call(m, "signature") && m.signature !== "")
                    w.uint32(/* id 6, wireType 2 =*/50).string(m.signature);
                if (m.joined != null && $Object.hasOwnProperty.call(m, "joined"))
                    w.uint32(/* id 7, wireType 2 =*/58).string(m.joined);
                if (m.named != null && $Object.hasOwnProperty.call(m, "named"))
                    w.uint32(/* id 8, wireType 2 =*/66).string(m.named);
                if (m.left != null && $Object.hasOwnProperty.call(m, "left"))
                    w.uint32(/* id 9, wireType 0 =*/72).bool(m.left);
                if (m.message != null && $Object.hasOwnProperty.call(m, "message"))
                    w.uint32(/* id 10, wireType 2 =*/82).string(m.message);
                if (m.binding != null && $Object.hasOwnProperty.call(m, "binding"))
                    w.uint32(/* id 11, wireType 2 =*/90).string(m.binding);
                if (m.$unknowns != null && $Object.hasOwnProperty.call(m, "$unknowns"))
                    for (var i = 0; i < m.$unknowns.length; ++i)
                        w.raw(m.$unknowns[i]);
                return w;
            };

            /**
             * Decodes a ChatRecord message from the specified reader or buffer.
             * @function decode
             * @memberof hearsay.v1.ChatRecord
             * @static
             * @param {$protobuf.Reader|Uint8Array} r Reader or buffer to decode from
             * @param {number} [l] Message length if known beforehand
             * @returns {hearsay.v1.ChatRecord & hearsay.v1.ChatRecord.$Shape} ChatRecord
             * @throws {Error} If the payload is not a reader or valid buffer
             * @throws {$protobuf.util.ProtocolError} If required fields are missing
             */
            ChatRecord.decode = function (r, l, z, q, g) {
                if (!(r instanceof $Reader))
                    r = $Reader.create(r);
                if (q === $undefined)
                    q = 0;
                if (q > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                var c, m, v;
                if (l === $undefined)
                    c = r.len;
                else {
                    c = r.pos + l;
                    if (c > r.len)
                        throw $RangeError("index out of range");
                    l = r.len;
                    r.len = c;
                }
                m = g || new $root.hearsay.v1.ChatRecord();
                while (r.pos < c) {
                    var s = r.pos;
                    var t = r.tag();
                    if (t === z) {
                        z = $undefined;
                        break;
                    }
                    var u = t & 7;
                    switch (t >>>= 3) {
                    case 1: {
                            if (u !== 2)
                                break;
                            if ((v = r.stringVerify()).length)
                                m.author = v;
                            else
                                delete m.author;
                            continue;
                        }
                    case 2: {
                            if (u !== 0)
                                break;
                            if (v = r.uint32())
                                m.seq = v;
                            else
                                delete m.seq;
                            continue;
                        }
                    case 3: {
                            if (u !== 2)
                                break;
                            if (!(m.seen && m.seen.length))
                                m.seen = [];
                            m.seen.push($root.hearsay.v1.ChatHead.decode(r, r.size(), $undefined, q + 1));
                            continue;
                        }
                    case 4: {
                            if (u !== 1)
                                break;
                            if (!$Object.is(v = r.double(), 0))
                                m.orderMs = v;
                            else
                                delete m.orderMs;
                            continue;
                        }
                    case 5: {
                            if (u !== 1)
                                break;
                            if (!$Object.is(v = r.double(), 0))
                                m.wallMs = v;
                            else
                                delete m.wallMs;
                            continue;
                        }
                    case 6: {
                            if (u !== 2)
                                break;
                            if ((v = r.stringVerify()).length)
                                m.signature = v;
                            else
                                delete m.signature;
                            continue;
                        }
                    case 7: {
                            if (u !== 2)
                                break;
                            m.joined = r.stringVerify();
                            m.event = "joined";
                            continue;
                        }
                    case 8: {
                            if (u !== 2)
                                break;
                            m.named = r.stringVerify();
                            m.event = "named";
                            continue;
                        }
                    case 9: {
                            if (u !== 0)
                                break;
                            m.left = r.bool();
                            m.event = "left";
                            continue;
                        }
                    case 10: {
                            if (u !== 2)
                                break;
                            m.message = r.stringVerify();
                            m.event = "message";
                            continue;
                        }
                    case 11: {
                            if (u !== 2)
                                break;
                            m.binding = r.stringVerify();
                            m.event = "binding";
                            continue;
                        }
                    }
                    r.skipType(u, q, t);
                    if (!r.discardUnknown) {
                        $util.makeProp(m, "$unknowns", false);
                        (m.$unknowns || (m.$unknowns = [])).push(r.raw(s, r.pos));
                    }
                }
                if (l !== $undefined) {
                    if (r.pos !== c)
                        throw $RangeError("index out of range");
                    r.len = l;
                }
                if (z !== $undefined)
                    throw $Error("missing end group");
                return m;
            };

            return ChatRecord;
        })();

        v1.ChatHead = (function() {

            /**
             * Properties of a ChatHead.
             * @typedef {Object} hearsay.v1.ChatHead.$Properties
             * @property {string|null} [author] ChatHead author
             * @property {number|null} [seq] ChatHead seq
             * @property {Array.<Uint8Array>} [$unknowns] Unknown fields preserved while decoding when enabled
             */

            /**
             * Properties of a ChatHead.
             * @memberof hearsay.v1
             * @interface IChatHead
             * @augments hearsay.v1.ChatHead.$Properties
             * @deprecated Use hearsay.v1.ChatHead.$Properties instead.
             */

            /**
             * Shape of a ChatHead.
             * @typedef {hearsay.v1.ChatHead.$Properties} hearsay.v1.ChatHead.$Shape
             */

            /**
             * Constructs a new ChatHead.
             * @memberof hearsay.v1
             * @classdesc Represents a ChatHead.
             * @constructor
             * @param {hearsay.v1.ChatHead.$Properties=} [p] Properties to set
             * @property {Array.<Uint8Array>} [$unknowns] Unknown fields preserved while decoding when enabled
             */
            const ChatHead = function (p) {
                if (p)
                    for (var ks = $Object.keys(p), i = 0; i < ks.length; ++i)
                        if (p[ks[i]] != null && ks[i] !== "__proto__")
                            this[ks[i]] = p[ks[i]];
            };

            /**
             * ChatHead author.
             * @member {string} author
             * @memberof hearsay.v1.ChatHead
             * @instance
             */
            ChatHead.prototype.author = "";

            /**
             * ChatHead seq.
             * @member {number} seq
             * @memberof hearsay.v1.ChatHead
             * @instance
             */
            ChatHead.prototype.seq = 0;

            /**
             * Encodes the specified ChatHead message. Does not implicitly {@link hearsay.v1.ChatHead.verify|verify} messages.
             * @function encode
             * @memberof hearsay.v1.ChatHead
             * @static
             * @param {hearsay.v1.ChatHead.$Properties} m ChatHead message or plain object to encode
             * @param {$protobuf.Writer} [w] Writer to encode to
             * @returns {$protobuf.Writer} Writer
             */
            ChatHead.encode = function (m, w, q) {
                if (!w)
                    w = $Writer.create();
                if (q === $undefined)
                    q = 0;
                if (q > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (m.author != null && $Object.hasOwnProperty.call(m, "author") && m.author !== "")
                    w.uint32(/* id 1, wireType 2 =*/10).string(m.author);
                if (m.seq != null && $Object.hasOwnProperty.call(m, "seq") && m.seq !== 0)
                    w.uint32(/* id 2, wireType 0 =*/16).uint32(m.seq);
                if (m.$unknowns != null && $Object.hasOwnProperty.call(m, "$unknowns"))
                    for (var i = 0; i < m.$unknowns.length; ++i)
                        w.raw(m.$unknowns[i]);
                return w;
            };

            /**
             * Decodes a ChatHead message from the specified reader or buffer.
             * @function decode
             * @memberof hearsay.v1.ChatHead
             * @static
             * @param {$protobuf.Reader|Uint8Array} r Reader or buffer to decode from
             * @param {number} [l] Message length if known beforehand
             * @returns {hearsay.v1.ChatHead & hearsay.v1.ChatHead.$Shape} ChatHead
             * @throws {Error} If the payload is not a reader or valid buffer
             * @throws {$protobuf.util.ProtocolError} If required fields are missing
             */
            ChatHead.decode = function (r, l, z, q, g) {
                if (!(r instanceof $Reader))
                    r = $Reader.create(r);
                if (q === $undefined)
                    q = 0;
                if (q > $Reader.recursionLimit)
                    throw $Error("max depth exceeded");
                var c, m, v;
                if (l === $undefined)
                    c = r.len;
                else {
                    c = r.pos + l;
                    if (c > r.len)
                        throw $RangeError("index out of range");
                    l = r.len;
                    r.len = c;
                }
                m = g || new $root.hearsay.v1.ChatHead();
                while (r.pos < c) {
                    var s = r.pos;
                    var t = r.tag();
                    if (t === z) {
                        z = $undefined;
                        break;
                    }
                    var u = t & 7;
                    switch (t >>>= 3) {
                    case 1: {
                            if (u !== 2)
                                break;
                            if ((v = r.stringVerify()).length)
                                m.author = v;
                            else
                                delete m.author;
                            continue;
                        }
                    case 2: {
                            if (u !== 0)
                                break;
                            if (v = r.uint32())
                                m.seq = v;
                            else
                                delete m.seq;
                            continue;
                        }
                    }
                    r.skipType(u, q, t);
                    if (!r.discardUnknown) {
                        $util.makeProp(m, "$unknowns", false);
                        (m.$unknowns || (m.$unknowns = [])).push(r.raw(s, r.pos));
                    }
                }
                if (l !== $undefined) {
                    if (r.pos !== c)
                        throw $RangeError("index out of range");
                    r.len = l;
                }
                if (z !== $undefined)
                    throw $Error("missing end group");
                return m;
            };

            return ChatHead;
        })();

        return v1;
    })();

    return hearsay;
})();

export {
  $root as default
};
