/*eslint-disable block-scoped-var, id-length, no-control-regex, no-magic-numbers, no-mixed-operators, no-prototype-builtins, no-redeclare, no-shadow, no-var, sort-vars, default-case, jsdoc/require-param*/
import $protobuf from "protobufjs/minimal.js";

// Common aliases
const $Reader = $protobuf.Reader, $Writer = $protobuf.Writer, $util = $protobuf.util;
const $Object = $util.global.Object, $undefined = $util.global.undefined, $Error = $util.global.Error, $RangeError = $util.global.RangeError;

// Exported root namespace
const $root = $protobuf.roots["events"] || ($protobuf.roots["events"] = {});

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

        v1.Event = (function() {

            /**
             * Properties of an Event.
             * @typedef {Object} hearsay.v1.Event.$Properties
             * @property {string|null} [kind] Event kind
             * @property {string|null} [robot] Event robot
             * @property {number|null} [generation] Event generation
             * @property {number|null} [count] Event count
             * @property {Array.<string>|null} [messageIds] Event messageIds
             * @property {number|null} [known] Event known
             * @property {number|null} [total] Event total
             * @property {Array.<string>|null} [peers] Event peers
             * @property {string|null} [reason] Event reason
             * @property {number|null} [payloads] Event payloads
             * @property {hearsay.v1.Violation.$Properties|null} [violation] Event violation
             * @property {hearsay.v1.File.$Properties|null} [file] Event file
             * @property {string|null} [host] Event host
             * @property {number|null} [lamport] Event lamport
             * @property {number|null} [seq] Event seq
             * @property {number|null} [atMs] Event atMs
             * @property {number|null} [sentAtMs] Event sentAtMs
             * @property {Array.<string>|null} [keys] Event keys
             * @property {string|null} [state] Event state
             * @property {Array.<hearsay.v1.Passage.$Properties>|null} [passages] Event passages
             * @property {number|null} [robotsStarted] Event robotsStarted
             * @property {number|null} [robotsComplete] Event robotsComplete
             * @property {hearsay.v1.KnownWords.$Properties|null} [knownWords] Event knownWords
             * @property {number|null} [knownSum] Event knownSum
             * @property {string|null} [cause] Event cause
             * @property {string|null} [remedy] Event remedy
             * @property {number|null} [fraction] Event fraction
             * @property {Array.<number>|null} [samples] Event samples
             * @property {Array.<number>|null} [completed] Event completed
             * @property {number|null} [batch] Event batch
             * @property {hearsay.v1.WordSet.$Properties|null} [learned] Event learned
             * @property {Array.<number>|null} [histogram] Event histogram
             * @property {string|null} [messageName] Event messageName
             * @property {number|null} [firstDeliveries] Event firstDeliveries
             * @property {string|null} [observation] Event observation
             * @property {Array.<number>|null} [receipts] Event receipts
             * @property {number|null} [streamBytes] Event streamBytes
             * @property {number|null} [gossipUntilMs] Event gossipUntilMs
             * @property {boolean|null} [ignoresTicks] Event ignoresTicks
             * @property {Array.<number>|null} [messageWaits] Event messageWaits
             * @property {Array.<number>|null} [publicationWaits] Event publicationWaits
             * @property {number|null} [declaredSizes] Event declaredSizes
             * @property {number|null} [declaredUploadMsMax] Event declaredUploadMsMax
             * @property {Array.<hearsay.v1.Appearance.$Properties>|null} [appearances] Event appearances
             * @property {number|null} [durationMs] Event durationMs
             * @property {number|null} [timers] Event timers
             * @property {number|null} [lateTimers] Event lateTimers
             * @property {number|null} [timersLateMs] Event timersLateMs
             * @property {string|null} [plan] Event plan
             * @property {boolean|null} [hasTimers] Event hasTimers
             * @property {Array.<Uint8Array>} [$unknowns] Unknown fields preserved while decoding when enabled
             */

            /**
             * Properties of an Event.
             * @memberof hearsay.v1
             * @interface IEvent
             * @augments hearsay.v1.Event.$Properties
             * @deprecated Use hearsay.v1.Event.$Properties instead.
             */

            /**
             * Shape of an Event.
             * @typedef {{
             *   kind?: string|null;
             *   robot?: string|null;
             *   generation?: number|null;
             *   count?: number|null;
             *   messageIds?: Array.<string>|null;
             *   known?: number|null;
             *   total?: number|null;
             *   peers?: Array.<string>|null;
             *   reason?: string|null;
             *   payloads?: number|null;
             *   violation?: hearsay.v1.Violation.$Shape|null;
             *   file?: hearsay.v1.File.$Shape|null;
             *   host?: string|null;
             *   lamport?: number|null;
             *   seq?: number|null;
             *   atMs?: number|null;
             *   sentAtMs?: number|null;
             *   keys?: Array.<string>|null;
             *   state?: string|null;
             *   passages?: Array.<hearsay.v1.Passage.$Shape>|null;
             *   robotsStarted?: number|null;
             *   robotsComplete?: number|null;
             *   knownWords?: hearsay.v1.KnownWords.$Shape|null;
             *   knownSum?: number|null;
             *   cause?: string|null;
             *   remedy?: string|null;
             *   fraction?: number|null;
             *   samples?: Array.<number>|null;
             *   completed?: Array.<number>|null;
             *   batch?: number|null;
             *   learned?: hearsay.v1.WordSet.$Shape|null;
             *   histogram?: Array.<number>|null;
             *   messageName?: string|null;
             *   firstDeliveries?: number|null;
             *   observation?: string|null;
             *   receipts?: Array.<number>|null;
             *   streamBytes?: number|null;
             *   gossipUntilMs?: number|null;
             *   ignoresTicks?: boolean|null;
             *   messageWaits?: Array.<number>|null;
             *   publicationWaits?: Array.<number>|null;
             *   declaredSizes?: number|null;
             *   declaredUploadMsMax?: number|null;
             *   appearances?: Array.<hearsay.v1.Appearance.$Shape>|null;
             *   durationMs?: number|null;
             *   timers?: number|null;
             *   lateTimers?: number|null;
             *   timersLateMs?: number|null;
             *   plan?: string|null;
             *   hasTimers?: boolean|null;
             *   $unknowns?: Array.<Uint8Array>;
             * }} hearsay.v1.Event.$Shape
             */

            /**
             * Constructs a new Event.
             * @memberof hearsay.v1
             * @classdesc Represents an Event.
             * @constructor
             * @param {hearsay.v1.Event.$Properties=} [p] Properties to set
             * @property {Array.<Uint8Array>} [$unknowns] Unknown fields preserved while decoding when enabled
             */
            const Event = function (p) {
                this.messageIds = [];
                this.peers = [];
                this.keys = [];
                this.passages = [];
                this.samples = [];
                this.completed = [];
                this.histogram = [];
                this.receipts = [];
                this.messageWaits = [];
                this.publicationWaits = [];
                this.appearances = [];
                if (p)
                    for (var ks = $Object.keys(p), i = 0; i < ks.length; ++i)
                        if (p[ks[i]] != null && ks[i] !== "__proto__")
                            this[ks[i]] = p[ks[i]];
            };

            /**
             * Event kind.
             * @member {string} kind
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.kind = "";

            /**
             * Event robot.
             * @member {string} robot
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.robot = "";

            /**
             * Event generation.
             * @member {number} generation
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.generation = 0;

            /**
             * Event count.
             * @member {number} count
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.count = 0;

            /**
             * Event messageIds.
             * @member {Array.<string>} messageIds
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.messageIds = $util.emptyArray;

            /**
             * Event known.
             * @member {number} known
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.known = 0;

            /**
             * Event total.
             * @member {number} total
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.total = 0;

            /**
             * Event peers.
             * @member {Array.<string>} peers
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.peers = $util.emptyArray;

            /**
             * Event reason.
             * @member {string} reason
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.reason = "";

            /**
             * Event payloads.
             * @member {number} payloads
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.payloads = 0;

            /**
             * Event violation.
             * @member {hearsay.v1.Violation.$Properties|null|undefined} violation
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.violation = null;

            /**
             * Event file.
             * @member {hearsay.v1.File.$Properties|null|undefined} file
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.file = null;

            /**
             * Event host.
             * @member {string} host
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.host = "";

            /**
             * Event lamport.
             * @member {number} lamport
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.lamport = 0;

            /**
             * Event seq.
             * @member {number} seq
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.seq = 0;

            /**
             * Event atMs.
             * @member {number} atMs
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.atMs = 0;

            /**
             * Event sentAtMs.
             * @member {number} sentAtMs
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.sentAtMs = 0;

            /**
             * Event keys.
             * @member {Array.<string>} keys
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.keys = $util.emptyArray;

            /**
             * Event state.
             * @member {string} state
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.state = "";

            /**
             * Event passages.
             * @member {Array.<hearsay.v1.Passage.$Properties>} passages
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.passages = $util.emptyArray;

            /**
             * Event robotsStarted.
             * @member {number} robotsStarted
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.robotsStarted = 0;

            /**
             * Event robotsComplete.
             * @member {number} robotsComplete
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.robotsComplete = 0;

            /**
             * Event knownWords.
             * @member {hearsay.v1.KnownWords.$Properties|null|undefined} knownWords
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.knownWords = null;

            /**
             * Event knownSum.
             * @member {number} knownSum
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.knownSum = 0;

            /**
             * Event cause.
             * @member {string} cause
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.cause = "";

            /**
             * Event remedy.
             * @member {string} remedy
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.remedy = "";

            /**
             * Event fraction.
             * @member {number} fraction
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.fraction = 0;

            /**
             * Event samples.
             * @member {Array.<number>} samples
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.samples = $util.emptyArray;

            /**
             * Event completed.
             * @member {Array.<number>} completed
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.completed = $util.emptyArray;

            /**
             * Event batch.
             * @member {number} batch
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.batch = 0;

            /**
             * Event learned.
             * @member {hearsay.v1.WordSet.$Properties|null|undefined} learned
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.learned = null;

            /**
             * Event histogram.
             * @member {Array.<number>} histogram
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.histogram = $util.emptyArray;

            /**
             * Event messageName.
             * @member {string} messageName
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.messageName = "";

            /**
             * Event firstDeliveries.
             * @member {number} firstDeliveries
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.firstDeliveries = 0;

            /**
             * Event observation.
             * @member {string} observation
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.observation = "";

            /**
             * Event receipts.
             * @member {Array.<number>} receipts
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.receipts = $util.emptyArray;

            /**
             * Event streamBytes.
             * @member {number} streamBytes
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.streamBytes = 0;

            /**
             * Event gossipUntilMs.
             * @member {number} gossipUntilMs
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.gossipUntilMs = 0;

            /**
             * Event ignoresTicks.
             * @member {boolean} ignoresTicks
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.ignoresTicks = false;

            /**
             * Event messageWaits.
             * @member {Array.<number>} messageWaits
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.messageWaits = $util.emptyArray;

            /**
             * Event publicationWaits.
             * @member {Array.<number>} publicationWaits
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.publicationWaits = $util.emptyArray;

            /**
             * Event declaredSizes.
             * @member {number} declaredSizes
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.declaredSizes = 0;

            /**
             * Event declaredUploadMsMax.
             * @member {number} declaredUploadMsMax
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.declaredUploadMsMax = 0;

            /**
             * Event appearances.
             * @member {Array.<hearsay.v1.Appearance.$Properties>} appearances
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.appearances = $util.emptyArray;

            /**
             * Event durationMs.
             * @member {number} durationMs
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.durationMs = 0;

            /**
             * Event timers.
             * @member {number} timers
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.timers = 0;

            /**
             * Event lateTimers.
             * @member {number} lateTimers
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.lateTimers = 0;

            /**
             * Event timersLateMs.
             * @member {number} timersLateMs
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.timersLateMs = 0;

            /**
             * Event plan.
             * @member {string} plan
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.plan = "";

            /**
             * Event hasTimers.
             * @member {boolean} hasTimers
             * @memberof hearsay.v1.Event
             * @instance
             */
            Event.prototype.hasTimers = false;

            /**
             * Encodes the specified Event message. Does not implicitly {@link hearsay.v1.Event.verify|verify} messages.
             * @function encode
             * @memberof hearsay.v1.Event
             * @static
             * @param {hearsay.v1.Event.$Properties} m Event message or plain object to encode
             * @param {$protobuf.Writer} [w] Writer to encode to
             * @returns {$protobuf.Writer} Writer
             */
            Event.encode = function (m, w, q) {
                if (!w)
                    w = $Writer.create();
                if (q === $undefined)
                    q = 0;
                if (q > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (m.kind != null && $Object.hasOwnProperty.call(m, "kind") && m.kind !== "")
                    w.uint32(/* id 1, wireType 2 =*/10).string(m.kind);
                if (m.robot != null && $Object.hasOwnProperty.call(m, "robot") && m.robot !== "")
                    w.uint32(/* id 2, wireType 2 =*/18).string(m.robot);
                if (m.generation != null && $Object.hasOwnProperty.call(m, "generation") && m.generation !== 0)
                    w.uint32(/* id 3, wireType 0 =*/24).uint32(m.generation);
                if (m.count != null && $Object.hasOwnProperty.call(m, "count") && m.count !== 0)
                    w.uint32(/* id 5, wireType 0 =*/40).uint32(m.count);
                if (m.messageIds != null && m.messageIds.length) {
                    for (var i = 0; i < m.messageIds.length; ++i)
                        w.uint32(/* id 6, wireType 2 =*/50).string(m.messageIds[i]);
                }
                if (m.known != null && $Object.hasOwnProperty.call(m, "known") && m.known !== 0)
                    w.uint32(/* id 7, wireType 0 =*/56).uint32(m.known);
                if (m.total != null && $Object.hasOwnProperty.call(m, "total") && m.total !== 0)
                    w.uint32(/* id 8, wireType 0 =*/64).uint32(m.total);
                if (m.peers != null && m.peers.length) {
                    for (var i = 0; i < m.peers.length; ++i)
                        w.uint32(/* id 9, wireType 2 =*/74).string(m.peers[i]);
                }
                if (m.reason != null && $Object.hasOwnProperty.call(m, "reason") && m.reason !== "")
                    w.uint32(/* id 10, wireType 2 =*/82).string(m.reason);
                if (m.payloads != null && $Object.hasOwnProperty.call(m, "payloads") && m.payloads !== 0)
                    w.uint32(/* id 11, wireType 0 =*/88).uint32(m.payloads);
                if (m.violation != null && $Object.hasOwnProperty.call(m, "violation"))
                    $root.hearsay.v1.Violation.encode(m.violation, w.uint32(/* id 12, wireType 2 =*/98).fork(), q + 1).ldelim();
                if (m.file != null && $Object.hasOwnProperty.call(m, "file"))
                    $root.hearsay.v1.File.encode(m.file, w.uint32(/* id 13, wireType 2 =*/106).fork(), q + 1).ldelim();
                if (m.host != null && $Object.hasOwnProperty.call(m, "host") && m.host !== "")
                    w.uint32(/* id 14, wireType 2 =*/114).string(m.host);
                if (m.lamport != null && $Object.hasOwnProperty.call(m, "lamport") && m.lamport !== 0)
                    w.uint32(/* id 15, wireType 0 =*/120).uint32(m.lamport);
                if (m.seq != null && $Object.hasOwnProperty.call(m, "seq") && m.seq !== 0)
                    w.uint32(/* id 16, wireType 0 =*/128).uint32(m.seq);
                if (m.atMs != null && $Object.hasOwnProperty.call(m, "atMs") && !$Object.is(m.atMs, 0))
                    w.uint32(/* id 17, wireType 1 =*/137).double(m.atMs);
                if (m.keys != null && m.keys.length) {
                    for (var i = 0; i < m.keys.length; ++i)
                        w.uint32(/* id 18, wireType 2 =*/146).string(m.keys[i]);
                }
                if (m.state != null && $Object.hasOwnProperty.call(m, "state") && m.state !== "")
                    w.uint32(/* id 19, wireType 2 =*/154).string(m.state);
                if (m.passages != null && m.passages.length) {
                    for (var i = 0; i < m.passages.length; ++i)
                        $root.hearsay.v1.Passage.encode(m.passages[i], w.uint32(/* id 20, wireType 2 =*/162).fork(), q + 1).ldelim();
                }
                if (m.robotsStarted != null && $Object.hasOwnProperty.call(m, "robotsStarted") && m.robotsStarted !== 0)
                    w.uint32(/* id 21, wireType 0 =*/168).uint32(m.robotsStarted);
                if (m.robotsComplete != null && $Object.hasOwnProperty.call(m, "robotsComplete") && m.robotsComplete !== 0)
                    w.uint32(/* id 22, wireType 0 =*/176).uint32(m.robotsComplete);
                if (m.knownWords != null && $Object.hasOwnProperty.call(m, "knownWords"))
                    $root.hearsay.v1.KnownWords.encode(m.knownWords, w.uint32(/* id 23, wireType 2 =*/186).fork(), q + 1).ldelim();
                if (m.knownSum != null && $Object.hasOwnProperty.call(m, "knownSum") && !$Object.is(m.knownSum, 0))
                    w.uint32(/* id 24, wireType 1 =*/193).double(m.knownSum);
                if (m.cause != null && $Object.hasOwnProperty.call(m, "cause") && m.cause !== "")
                    w.uint32(/* id 25, wireType 2 =*/202).string(m.cause);
                if (m.remedy != null && $Object.hasOwnProperty.call(m, "remedy") && m.remedy !== "")
                    w.uint32(/* id 26, wireType 2 =*/210).string(m.remedy);
                if (m.fraction != null && $Object.hasOwnProperty.call(m, "fraction") && !$Object.is(m.fraction, 0))
                    w.uint32(/* id 27, wireType 1 =*/217).double(m.fraction);
                if (m.sentAtMs != null && $Object.hasOwnProperty.call(m, "sentAtMs") && !$Object.is(m.sentAtMs, 0))
                    w.uint32(/* id 28, wireType 1 =*/225).double(m.sentAtMs);
                if (m.samples != null && m.samples.length) {
                    w.uint32(/* id 29, wireType 2 =*/234).sint32s(m.samples);
                }
                if (m.completed != null && m.completed.length) {
                    w.uint32(/* id 30, wireType 2 =*/242).uint32s(m.completed);
                }
                if (m.batch != null && $Object.hasOwnProperty.call(m, "batch") && m.batch !== 0)
                    w.uint32(/* id 31, wireType 0 =*/248).uint32(m.batch);
                if (m.learned != null && $Object.hasOwnProperty.call(m, "learned"))
                    $root.hearsay.v1.WordSet.encode(m.learned, w.uint32(/* id 32, wireType 2 =*/258).fork(), q + 1).ldelim();
                if (m.histogram != null && m.histogram.length) {
                    w.uint32(/* id 33, wireType 2 =*/266).uint32s(m.histogram);
                }
                if (m.messageName != null && $Object.hasOwnProperty.call(m, "messageName") && m.messageName !== "")
                    w.uint32(/* id 34, wireType 2 =*/274).string(m.messageName);
                if (m.firstDeliveries != null && $Object.hasOwnProperty.call(m, "firstDeliveries") && !$Object.is(m.firstDeliveries, 0))
                    w.uint32(/* id 35, wireType 1 =*/281).double(m.firstDeliveries);
                if (m.observation != null && $Object.hasOwnProperty.call(m, "observation") && m.observation !== "")
                    w.uint32(/* id 36, wireType 2 =*/290).string(m.observation);
                if (m.receipts != null && m.receipts.length) {
                    w.uint32(/* id 37, wireType 2 =*/298).uint32s(m.receipts);
                }
                if (m.streamBytes != null && $Object.hasOwnProperty.call(m, "streamBytes") && !$Object.is(m.streamBytes, 0))
                    w.uint32(/* id 38, wireType 1 =*/305).double(m.streamBytes);
                if (m.gossipUntilMs != null && $Object.hasOwnProperty.call(m, "gossipUntilMs") && !$Object.is(m.gossipUntilMs, 0))
                    w.uint32(/* id 39, wireType 1 =*/313).double(m.gossipUntilMs);
                if (m.ignoresTicks != null && $Object.hasOwnProperty.call(m, "ignoresTicks") && m.ignoresTicks !== false)
                    w.uint32(/* id 40, wireType 0 =*/320).bool(m.ignoresTicks);
                if (m.messageWaits != null && m.messageWaits.length) {
                    w.uint32(/* id 41, wireType 2 =*/330).uint32s(m.messageWaits);
                }
                if (m.publicationWaits != null && m.publicationWaits.length) {
                    w.uint32(/* id 42, wireType 2 =*/338).uint32s(m.publicationWaits);
                }
                if (m.declaredSizes != null && $Object.hasOwnProperty.call(m, "declaredSizes") && m.declaredSizes !== 0)
                    w.uint32(/* id 43, wireType 0 =*/344).uint32(m.declaredSizes);
                if (m.declaredUploadMsMax != null && $Object.hasOwnProperty.call(m, "declaredUploadMsMax") && !$Object.is(m.declaredUploadMsMax, 0))
                    w.uint32(/* id 44, wireType 1 =*/353).double(m.declaredUploadMsMax);
                if (m.appearances != null && m.appearances.length) {
                    for (var i = 0; i < m.appearances.length; ++i)
                        $root.hearsay.v1.Appearance.encode(m.appearances[i], w.uint32(/* id 45, wireType 2 =*/362).fork(), q + 1).ldelim();
                }
                if (m.durationMs != null && $Object.hasOwnProperty.call(m, "durationMs") && !$Object.is(m.durationMs, 0))
                    w.uint32(/* id 46, wireType 1 =*/369).double(m.durationMs);
                if (m.timers != null && $Object.hasOwnProperty.call(m, "timers") && m.timers !== 0)
                    w.uint32(/* id 47, wireType 0 =*/376).uint32(m.timers);
                if (m.lateTimers != null && $Object.hasOwnProperty.call(m, "lateTimers") && m.lateTimers !== 0)
                    w.uint32(/* id 48, wireType 0 =*/384).uint32(m.lateTimers);
                if (m.timersLateMs != null && $Object.hasOwnProperty.call(m, "timersLateMs") && !$Object.is(m.timersLateMs, 0))
                    w.uint32(/* id 49, wireType 1 =*/393).double(m.timersLateMs);
                if (m.plan != null && $Object.hasOwnProperty.call(m, "plan") && m.plan !== "")
                    w.uint32(/* id 50, wireType 2 =*/402).string(m.plan);
                if (m.hasTimers != null && $Object.hasOwnProperty.call(m, "hasTimers") && m.hasTimers !== false)
                    w.uint32(/* id 51, wireType 0 =*/408).bool(m.hasTimers);
                if (m.$unknowns != null && $Object.hasOwnProperty.call(m, "$unknowns"))
                    for (var i = 0; i < m.$unknowns.length; ++i)
                        w.raw(m.$unknowns[i]);
                return w;
            };

            /**
             * Decodes an Event message from the specified reader or buffer.
             * @function decode
             * @memberof hearsay.v1.Event
             * @static
             * @param {$protobuf.Reader|Uint8Array} r Reader or buffer to decode from
             * @param {number} [l] Message length if known beforehand
             * @returns {hearsay.v1.Event & hearsay.v1.Event.$Shape} Event
             * @throws {Error} If the payload is not a reader or valid buffer
             * @throws {$protobuf.util.ProtocolError} If required fields are missing
             */
            Event.decode = function (r, l, z, q, g) {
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
                m = g || new $root.hearsay.v1.Event();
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
                                m.kind = v;
                            else
                                delete m.kind;
                            continue;
                        }
                    case 2: {
                            if (u !== 2)
                                break;
                            if ((v = r.stringVerify()).length)
                                m.robot = v;
                            else
                                delete m.robot;
                            continue;
                        }
                    case 3: {
                            if (u !== 0)
                                break;
                            if (v = r.uint32())
                                m.generation = v;
                            else
                                delete m.generation;
                            continue;
                        }
                    case 5: {
                            if (u !== 0)
                                break;
                            if (v = r.uint32())
                                m.count = v;
                            else
                                delete m.count;
                            continue;
                        }
                    case 6: {
                            if (u !== 2)
                                break;
                            if (!(m.messageIds && m.messageIds.length))
                                m.messageIds = [];
                            m.messageIds.push(r.stringVerify());
                            continue;
                        }
                    case 7: {
                            if (u !== 0)
                                break;
                            if (v = r.uint32())
                                m.known = v;
                            else
                                delete m.known;
                            continue;
                        }
                    case 8: {
                            if (u !== 0)
                                break;
                            if (v = r.uint32())
                                m.total = v;
                            else
                                delete m.total;
                            continue;
                        }
                    case 9: {
                            if (u !== 2)
                                break;
                            if (!(m.peers && m.peers.length))
                                m.peers = [];
                            m.peers.push(r.stringVerify());
                            continue;
                        }
                    case 10: {
                            if (u !== 2)
                                break;
                            if ((v = r.stringVerify()).length)
                                m.reason = v;
                            else
                                delete m.reason;
                            continue;
                        }
                    case 11: {
                            if (u !== 0)
                                break;
                            if (v = r.uint32())
                                m.payloads = v;
                            else
                                delete m.payloads;
                            continue;
                        }
                    case 12: {
                            if (u !== 2)
                                break;
                            m.violation = $root.hearsay.v1.Violation.decode(r, r.size(), $undefined, q + 1, m.violation);
                            continue;
                        }
                    case 13: {
                            if (u !== 2)
                                break;
                            m.file = $root.hearsay.v1.File.decode(r, r.size(), $undefined, q + 1, m.file);
                            continue;
                        }
                    case 14: {
                            if (u !== 2)
                                break;
                            if ((v = r.stringVerify()).length)
                                m.host = v;
                            else
                                delete m.host;
                            continue;
                        }
                    case 15: {
                            if (u !== 0)
                                break;
                            if (v = r.uint32())
                                m.lamport = v;
                            else
                                delete m.lamport;
                            continue;
                        }
                    case 16: {
                            if (u !== 0)
                                break;
                            if (v = r.uint32())
                                m.seq = v;
                            else
                                delete m.seq;
                            continue;
                        }
                    case 17: {
                            if (u !== 1)
                                break;
                            if (!$Object.is(v = r.double(), 0))
                                m.atMs = v;
                            else
                                delete m.atMs;
                            continue;
                        }
                    case 28: {
                            if (u !== 1)
                                break;
                            if (!$Object.is(v = r.double(), 0))
                                m.sentAtMs = v;
                            else
                                delete m.sentAtMs;
                            continue;
                        }
                    case 18: {
                            if (u !== 2)
                                break;
                            if (!(m.keys && m.keys.length))
                                m.keys = [];
                            m.keys.push(r.stringVerify());
                            continue;
                        }
                    case 19: {
                            if (u !== 2)
                                break;
                            if ((v = r.stringVerify()).length)
                                m.state = v;
                            else
                                delete m.state;
                            continue;
                        }
                    case 20: {
                            if (u !== 2)
                                break;
                            if (!(m.passages && m.passages.length))
                                m.passages = [];
                            m.passages.push($root.hearsay.v1.Passage.decode(r, r.size(), $undefined, q + 1));
                            continue;
                        }
                    case 21: {
                            if (u !== 0)
                                break;
                            if (v = r.uint32())
                                m.robotsStarted = v;
                            else
                                delete m.robotsStarted;
                            continue;
                        }
                    case 22: {
                            if (u !== 0)
                                break;
                            if (v = r.uint32())
                                m.robotsComplete = v;
                            else
                                delete m.robotsComplete;
                            continue;
                        }
                    case 23: {
                            if (u !== 2)
                                break;
                            m.knownWords = $root.hearsay.v1.KnownWords.decode(r, r.size(), $undefined, q + 1, m.knownWords);
                            continue;
                        }
                    case 24: {
                            if (u !== 1)
                                break;
                            if (!$Object.is(v = r.double(), 0))
                                m.knownSum = v;
                            else
                                delete m.knownSum;
                            continue;
                        }
                    case 25: {
                            if (u !== 2)
                                break;
                            if ((v = r.stringVerify()).length)
                                m.cause = v;
                            else
                                delete m.cause;
                            continue;
                        }
                    case 26: {
                            if (u !== 2)
                                break;
                            if ((v = r.stringVerify()).length)
                                m.remedy = v;
                            else
                                delete m.remedy;
                            continue;
                        }
                    case 27: {
                            if (u !== 1)
                                break;
                            if (!$Object.is(v = r.double(), 0))
                                m.fraction = v;
                            else
                                delete m.fraction;
                            continue;
                        }
                    case 29: {
                            if (u === 2) {
                                if (!(m.samples && m.samples.length))
                                    m.samples = [];
                                r.sint32s(m.samples);
                                continue;
                            }
                            if (u !== 0)
                                break;
                            if (!(m.samples && m.samples.length))
                                m.samples = [];
                            m.samples.push(r.sint32());
                            continue;
                        }
                    case 30: {
                            if (u === 2) {
                                if (!(m.completed && m.completed.length))
                                    m.completed = [];
                                r.uint32s(m.completed);
                                continue;
                            }
                            if (u !== 0)
                                break;
                            if (!(m.completed && m.completed.length))
                                m.completed = [];
                            m.completed.push(r.uint32());
                            continue;
                        }
                    case 31: {
                            if (u !== 0)
                                break;
                            if (v = r.uint32())
                                m.batch = v;
                            else
                                delete m.batch;
                            continue;
                        }
                    case 32: {
                            if (u !== 2)
                                break;
                            m.learned = $root.hearsay.v1.WordSet.decode(r, r.size(), $undefined, q + 1, m.learned);
                            continue;
                        }
                    case 33: {
                            if (u === 2) {
                                if (!(m.histogram && m.histogram.length))
                                    m.histogram = [];
                                r.uint32s(m.histogram);
                                continue;
                            }
                            if (u !== 0)
                                break;
                            if (!(m.histogram && m.histogram.length))
                                m.histogram = [];
                            m.histogram.push(r.uint32());
                            continue;
                        }
                    case 34: {
                            if (u !== 2)
                                break;
                            if ((v = r.stringVerify()).length)
                                m.messageName = v;
                            else
                                delete m.messageName;
                            continue;
                        }
                    case 35: {
                            if (u !== 1)
                                break;
                            if (!$Object.is(v = r.double(), 0))
                                m.firstDeliveries = v;
                            else
                                delete m.firstDeliveries;
                            continue;
                        }
                    case 36: {
                            if (u !== 2)
                                break;
                            if ((v = r.stringVerify()).length)
                                m.observation = v;
                            else
                                delete m.observation;
                            continue;
                        }
                    case 37: {
                            if (u === 2) {
                                if (!(m.receipts && m.receipts.length))
                                    m.receipts = [];
                                r.uint32s(m.receipts);
                                continue;
                            }
                            if (u !== 0)
                                break;
                            if (!(m.receipts && m.receipts.length))
                                m.receipts = [];
                            m.receipts.push(r.uint32());
                            continue;
                        }
                    case 38: {
                            if (u !== 1)
                                break;
                            if (!$Object.is(v = r.double(), 0))
                                m.streamBytes = v;
                            else
                                delete m.streamBytes;
                            continue;
                        }
                    case 39: {
                            if (u !== 1)
                                break;
                            if (!$Object.is(v = r.double(), 0))
                                m.gossipUntilMs = v;
                            else
                                delete m.gossipUntilMs;
                            continue;
                        }
                    case 40: {
                            if (u !== 0)
                                break;
                            if (v = r.bool())
                                m.ignoresTicks = v;
                            else
                                delete m.ignoresTicks;
                            continue;
                        }
                    case 41: {
                            if (u === 2) {
                                if (!(m.messageWaits && m.messageWaits.length))
                                    m.messageWaits = [];
                                r.uint32s(m.messageWaits);
                                continue;
                            }
                            if (u !== 0)
                                break;
                            if (!(m.messageWaits && m.messageWaits.length))
                                m.messageWaits = [];
                            m.messageWaits.push(r.uint32());
                            continue;
                        }
                    case 42: {
                            if (u === 2) {
                                if (!(m.publicationWaits && m.publicationWaits.length))
                                    m.publicationWaits = [];
                                r.uint32s(m.publicationWaits);
                                continue;
                            }
                            if (u !== 0)
                                break;
                            if (!(m.publicationWaits && m.publicationWaits.length))
                                m.publicationWaits = [];
                            m.publicationWaits.push(r.uint32());
                            continue;
                        }
                    case 43: {
                            if (u !== 0)
                                break;
                            if (v = r.uint32())
                                m.declaredSizes = v;
                            else
                                delete m.declaredSizes;
                            continue;
                        }
                    case 44: {
                            if (u !== 1)
                                break;
                            if (!$Object.is(v = r.double(), 0))
                                m.declaredUploadMsMax = v;
                            else
                                delete m.declaredUploadMsMax;
                            continue;
                        }
                    case 45: {
                            if (u !== 2)
                                break;
                            if (!(m.appearances && m.appearances.length))
                                m.appearances = [];
                            m.appearances.push($root.hearsay.v1.Appearance.decode(r, r.size(), $undefined, q + 1));
                            continue;
                        }
                    case 46: {
                            if (u !== 1)
                                break;
                            if (!$Object.is(v = r.double(), 0))
                                m.durationMs = v;
                            else
                                delete m.durationMs;
                            continue;
                        }
                    case 47: {
                            if (u !== 0)
                                break;
                            if (v = r.uint32())
                                m.timers = v;
                            else
                                delete m.timers;
                            continue;
                        }
                    case 48: {
                            if (u !== 0)
                                break;
                            if (v = r.uint32())
                                m.lateTimers = v;
                            else
                                delete m.lateTimers;
                            continue;
                        }
                    case 49: {
                            if (u !== 1)
                                break;
                            if (!$Object.is(v = r.double(), 0))
                                m.timersLateMs = v;
                            else
                                delete m.timersLateMs;
                            continue;
                        }
                    case 50: {
                            if (u !== 2)
                                break;
                            if ((v = r.stringVerify()).length)
                                m.plan = v;
                            else
                                delete m.plan;
                            continue;
                        }
                    case 51: {
                            if (u !== 0)
                                break;
                            if (v = r.bool())
                                m.hasTimers = v;
                            else
                                delete m.hasTimers;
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

            return Event;
        })();

        v1.Appearance = (function() {

            /**
             * Properties of an Appearance.
             * @typedef {Object} hearsay.v1.Appearance.$Properties
             * @property {number|null} [timeMs] Appearance timeMs
             * @property {number|null} [number] Appearance number
             * @property {string|null} [state] Appearance state
             * @property {Array.<number>|null} [links] Appearance links
             * @property {boolean|null} [hasMoreLinks] Appearance hasMoreLinks
             * @property {"number"|"state"} [value] Appearance value
             * @property {Array.<Uint8Array>} [$unknowns] Unknown fields preserved while decoding when enabled
             */

            /**
             * Properties of an Appearance.
             * @memberof hearsay.v1
             * @interface IAppearance
             * @augments hearsay.v1.Appearance.$Properties
             * @deprecated Use hearsay.v1.Appearance.$Properties instead.
             */

            /**
             * Narrowed shape of an Appearance.
             * @typedef {{
             *   timeMs?: number|null;
             *   number?: number|null;
             *   state?: string|null;
             *   links?: Array.<number>|null;
             *   hasMoreLinks?: boolean|null;
             *   $unknowns?: Array.<Uint8Array>;
             * } & (
             *   ({ value?: undefined; number?: null; state?: null }|{ value?: "number"; number: number; state?: null }|{ value?: "state"; number?: null; state: string })
             * )} hearsay.v1.Appearance.$Shape
             */

            /**
             * Constructs a new Appearance.
             * @memberof hearsay.v1
             * @classdesc Represents an Appearance.
             * @constructor
             * @param {hearsay.v1.Appearance.$Properties=} [p] Properties to set
             * @property {Array.<Uint8Array>} [$unknowns] Unknown fields preserved while decoding when enabled
             */
            const Appearance = function (p) {
                this.links = [];
                if (p)
                    for (var ks = $Object.keys(p), i = 0; i < ks.length; ++i)
                        if (p[ks[i]] != null && ks[i] !== "__proto__")
                            this[ks[i]] = p[ks[i]];
            };

            /**
             * Appearance timeMs.
             * @member {number} timeMs
             * @memberof hearsay.v1.Appearance
             * @instance
             */
            Appearance.prototype.timeMs = 0;

            /**
             * Appearance number.
             * @member {number|null|undefined} number
             * @memberof hearsay.v1.Appearance
             * @instance
             */
            Appearance.prototype.number = null;

            /**
             * Appearance state.
             * @member {string|null|undefined} state
             * @memberof hearsay.v1.Appearance
             * @instance
             */
            Appearance.prototype.state = null;

            /**
             * Appearance links.
             * @member {Array.<number>} links
             * @memberof hearsay.v1.Appearance
             * @instance
             */
            Appearance.prototype.links = $util.emptyArray;

            /**
             * Appearance hasMoreLinks.
             * @member {boolean} hasMoreLinks
             * @memberof hearsay.v1.Appearance
             * @instance
             */
            Appearance.prototype.hasMoreLinks = false;

            // OneOf field names bound to virtual getters and setters
            let $oneOfFields;

            /**
             * Appearance value.
             * @member {"number"|"state"|undefined} value
             * @memberof hearsay.v1.Appearance
             * @instance
             */
            $Object.defineProperty(Appearance.prototype, "value", {
                get: $util.oneOfGetter($oneOfFields = ["number", "state"]),
                set: $util.oneOfSetter($oneOfFields)
            });

            /**
             * Encodes the specified Appearance message. Does not implicitly {@link hearsay.v1.Appearance.verify|verify} messages.
             * @function encode
             * @memberof hearsay.v1.Appearance
             * @static
             * @param {hearsay.v1.Appearance.$Properties} m Appearance message or plain object to encode
             * @param {$protobuf.Writer} [w] Writer to encode to
             * @returns {$protobuf.Writer} Writer
             */
            Appearance.encode = function (m, w, q) {
                if (!w)
                    w = $Writer.create();
                if (q === $undefined)
                    q = 0;
                if (q > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (m.timeMs != null && $Object.hasOwnProperty.call(m, "timeMs") && !$Object.is(m.timeMs, 0))
                    w.uint32(/* id 1, wireType 1 =*/9).double(m.timeMs);
                if (m.number != null && $Object.hasOwnProperty.call(m, "number"))
                    w.uint32(/* id 2, wireType 1 =*/17).double(m.number);
                if (m.state != null && $Object.hasOwnProperty.call(m, "state"))
                    w.uint32(/* id 3, wireType 2 =*/26).string(m.state);
                if (m.links != null && m.links.length) {
                    w.uint32(/* id 4, wireType 2 =*/34).uint32s(m.links);
                }
                if (m.hasMoreLinks != null && $Object.hasOwnProperty.call(m, "hasMoreLinks") && m.hasMoreLinks !== false)
                    w.uint32(/* id 5, wireType 0 =*/40).bool(m.hasMoreLinks);
                if (m.$unknowns != null && $Object.hasOwnProperty.call(m, "$unknowns"))
                    for (var i = 0; i < m.$unknowns.length; ++i)
                        w.raw(m.$unknowns[i]);
                return w;
            };

            /**
             * Decodes an Appearance message from the specified reader or buffer.
             * @function decode
             * @memberof hearsay.v1.Appearance
             * @static
             * @param {$protobuf.Reader|Uint8Array} r Reader or buffer to decode from
             * @param {number} [l] Message length if known beforehand
             * @returns {hearsay.v1.Appearance & hearsay.v1.Appearance.$Shape} Appearance
             * @throws {Error} If the payload is not a reader or valid buffer
             * @throws {$protobuf.util.ProtocolError} If required fields are missing
             */
            Appearance.decode = function (r, l, z, q, g) {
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
                m = g || new $root.hearsay.v1.Appearance();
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
                            if (u !== 1)
                                break;
                            if (!$Object.is(v = r.double(), 0))
                                m.timeMs = v;
                            else
                                delete m.timeMs;
                            continue;
                        }
                    case 2: {
                            if (u !== 1)
                                break;
                            m.number = r.double();
                            m.value = "number";
                            continue;
                        }
                    case 3: {
                            if (u !== 2)
                                break;
                            m.state = r.stringVerify();
                            m.value = "state";
                            continue;
                        }
                    case 4: {
                            if (u === 2) {
                                if (!(m.links && m.links.length))
                                    m.links = [];
                                r.uint32s(m.links);
                                continue;
                            }
                            if (u !== 0)
                                break;
                            if (!(m.links && m.links.length))
                                m.links = [];
                            m.links.push(r.uint32());
                            continue;
                        }
                    case 5: {
                            if (u !== 0)
                                break;
                            if (v = r.bool())
                                m.hasMoreLinks = v;
                            else
                                delete m.hasMoreLinks;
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

            return Appearance;
        })();

        v1.WordSet = (function() {

            /**
             * Properties of a WordSet.
             * @typedef {Object} hearsay.v1.WordSet.$Properties
             * @property {number|null} [count] WordSet count
             * @property {number|null} [first] WordSet first
             * @property {Uint8Array|null} [bitset] WordSet bitset
             * @property {Array.<Uint8Array>} [$unknowns] Unknown fields preserved while decoding when enabled
             */

            /**
             * Properties of a WordSet.
             * @memberof hearsay.v1
             * @interface IWordSet
             * @augments hearsay.v1.WordSet.$Properties
             * @deprecated Use hearsay.v1.WordSet.$Properties instead.
             */

            /**
             * Shape of a WordSet.
             * @typedef {hearsay.v1.WordSet.$Properties} hearsay.v1.WordSet.$Shape
             */

            /**
             * Constructs a new WordSet.
             * @memberof hearsay.v1
             * @classdesc Represents a WordSet.
             * @constructor
             * @param {hearsay.v1.WordSet.$Properties=} [p] Properties to set
             * @property {Array.<Uint8Array>} [$unknowns] Unknown fields preserved while decoding when enabled
             */
            const WordSet = function (p) {
                if (p)
                    for (var ks = $Object.keys(p), i = 0; i < ks.length; ++i)
                        if (p[ks[i]] != null && ks[i] !== "__proto__")
                            this[ks[i]] = p[ks[i]];
            };

            /**
             * WordSet count.
             * @member {number} count
             * @memberof hearsay.v1.WordSet
             * @instance
             */
            WordSet.prototype.count = 0;

            /**
             * WordSet first.
             * @member {number} first
             * @memberof hearsay.v1.WordSet
             * @instance
             */
            WordSet.prototype.first = 0;

            /**
             * WordSet bitset.
             * @member {Uint8Array} bitset
             * @memberof hearsay.v1.WordSet
             * @instance
             */
            WordSet.prototype.bitset = $util.newBuffer([]);

            /**
             * Encodes the specified WordSet message. Does not implicitly {@link hearsay.v1.WordSet.verify|verify} messages.
             * @function encode
             * @memberof hearsay.v1.WordSet
             * @static
             * @param {hearsay.v1.WordSet.$Properties} m WordSet message or plain object to encode
             * @param {$protobuf.Writer} [w] Writer to encode to
             * @returns {$protobuf.Writer} Writer
             */
            WordSet.encode = function (m, w, q) {
                if (!w)
                    w = $Writer.create();
                if (q === $undefined)
                    q = 0;
                if (q > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (m.count != null && $Object.hasOwnProperty.call(m, "count") && m.count !== 0)
                    w.uint32(/* id 1, wireType 0 =*/8).uint32(m.count);
                if (m.first != null && $Object.hasOwnProperty.call(m, "first") && m.first !== 0)
                    w.uint32(/* id 2, wireType 0 =*/16).uint32(m.first);
                if (m.bitset != null && $Object.hasOwnProperty.call(m, "bitset") && m.bitset.length)
                    w.uint32(/* id 3, wireType 2 =*/26).bytes(m.bitset);
                if (m.$unknowns != null && $Object.hasOwnProperty.call(m, "$unknowns"))
                    for (var i = 0; i < m.$unknowns.length; ++i)
                        w.raw(m.$unknowns[i]);
                return w;
            };

            /**
             * Decodes a WordSet message from the specified reader or buffer.
             * @function decode
             * @memberof hearsay.v1.WordSet
             * @static
             * @param {$protobuf.Reader|Uint8Array} r Reader or buffer to decode from
             * @param {number} [l] Message length if known beforehand
             * @returns {hearsay.v1.WordSet & hearsay.v1.WordSet.$Shape} WordSet
             * @throws {Error} If the payload is not a reader or valid buffer
             * @throws {$protobuf.util.ProtocolError} If required fields are missing
             */
            WordSet.decode = function (r, l, z, q, g) {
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
                m = g || new $root.hearsay.v1.WordSet();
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
                                m.count = v;
                            else
                                delete m.count;
                            continue;
                        }
                    case 2: {
                            if (u !== 0)
                                break;
                            if (v = r.uint32())
                                m.first = v;
                            else
                                delete m.first;
                            continue;
                        }
                    case 3: {
                            if (u !== 2)
                                break;
                            if ((v = r.bytes()).length)
                                m.bitset = v;
                            else
                                delete m.bitset;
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

            return WordSet;
        })();

        v1.KnownWords = (function() {

            /**
             * Properties of a KnownWords.
             * @typedef {Object} hearsay.v1.KnownWords.$Properties
             * @property {string|null} [robot] KnownWords robot
             * @property {number|null} [count] KnownWords count
             * @property {Uint8Array|null} [bitset] KnownWords bitset
             * @property {Array.<Uint8Array>} [$unknowns] Unknown fields preserved while decoding when enabled
             */

            /**
             * Properties of a KnownWords.
             * @memberof hearsay.v1
             * @interface IKnownWords
             * @augments hearsay.v1.KnownWords.$Properties
             * @deprecated Use hearsay.v1.KnownWords.$Properties instead.
             */

            /**
             * Shape of a KnownWords.
             * @typedef {hearsay.v1.KnownWords.$Properties} hearsay.v1.KnownWords.$Shape
             */

            /**
             * Constructs a new KnownWords.
             * @memberof hearsay.v1
             * @classdesc Represents a KnownWords.
             * @constructor
             * @param {hearsay.v1.KnownWords.$Properties=} [p] Properties to set
             * @property {Array.<Uint8Array>} [$unknowns] Unknown fields preserved while decoding when enabled
             */
            const KnownWords = function (p) {
                if (p)
                    for (var ks = $Object.keys(p), i = 0; i < ks.length; ++i)
                        if (p[ks[i]] != null && ks[i] !== "__proto__")
                            this[ks[i]] = p[ks[i]];
            };

            /**
             * KnownWords robot.
             * @member {string} robot
             * @memberof hearsay.v1.KnownWords
             * @instance
             */
            KnownWords.prototype.robot = "";

            /**
             * KnownWords count.
             * @member {number} count
             * @memberof hearsay.v1.KnownWords
             * @instance
             */
            KnownWords.prototype.count = 0;

            /**
             * KnownWords bitset.
             * @member {Uint8Array} bitset
             * @memberof hearsay.v1.KnownWords
             * @instance
             */
            KnownWords.prototype.bitset = $util.newBuffer([]);

            /**
             * Encodes the specified KnownWords message. Does not implicitly {@link hearsay.v1.KnownWords.verify|verify} messages.
             * @function encode
             * @memberof hearsay.v1.KnownWords
             * @static
             * @param {hearsay.v1.KnownWords.$Properties} m KnownWords message or plain object to encode
             * @param {$protobuf.Writer} [w] Writer to encode to
             * @returns {$protobuf.Writer} Writer
             */
            KnownWords.encode = function (m, w, q) {
                if (!w)
                    w = $Writer.create();
                if (q === $undefined)
                    q = 0;
                if (q > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (m.robot != null && $Object.hasOwnProperty.call(m, "robot") && m.robot !== "")
                    w.uint32(/* id 1, wireType 2 =*/10).string(m.robot);
                if (m.count != null && $Object.hasOwnProperty.call(m, "count") && m.count !== 0)
                    w.uint32(/* id 2, wireType 0 =*/16).uint32(m.count);
                if (m.bitset != null && $Object.hasOwnProperty.call(m, "bitset") && m.bitset.length)
                    w.uint32(/* id 3, wireType 2 =*/26).bytes(m.bitset);
                if (m.$unknowns != null && $Object.hasOwnProperty.call(m, "$unknowns"))
                    for (var i = 0; i < m.$unknowns.length; ++i)
                        w.raw(m.$unknowns[i]);
                return w;
            };

            /**
             * Decodes a KnownWords message from the specified reader or buffer.
             * @function decode
             * @memberof hearsay.v1.KnownWords
             * @static
             * @param {$protobuf.Reader|Uint8Array} r Reader or buffer to decode from
             * @param {number} [l] Message length if known beforehand
             * @returns {hearsay.v1.KnownWords & hearsay.v1.KnownWords.$Shape} KnownWords
             * @throws {Error} If the payload is not a reader or valid buffer
             * @throws {$protobuf.util.ProtocolError} If required fields are missing
             */
            KnownWords.decode = function (r, l, z, q, g) {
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
                m = g || new $root.hearsay.v1.KnownWords();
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
                                m.robot = v;
                            else
                                delete m.robot;
                            continue;
                        }
                    case 2: {
                            if (u !== 0)
                                break;
                            if (v = r.uint32())
                                m.count = v;
                            else
                                delete m.count;
                            continue;
                        }
                    case 3: {
                            if (u !== 2)
                                break;
                            if ((v = r.bytes()).length)
                                m.bitset = v;
                            else
                                delete m.bitset;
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

            return KnownWords;
        })();

        v1.Passage = (function() {

            /**
             * Properties of a Passage.
             * @typedef {Object} hearsay.v1.Passage.$Properties
             * @property {number|null} [agoMs] Passage agoMs
             * @property {number|null} [peer] Passage peer
             * @property {boolean|null} [hasUpdate] Passage hasUpdate
             * @property {hearsay.v1.WordSet.$Properties|null} [words] Passage words
             * @property {number|null} [copies] Passage copies
             * @property {Array.<Uint8Array>} [$unknowns] Unknown fields preserved while decoding when enabled
             */

            /**
             * Properties of a Passage.
             * @memberof hearsay.v1
             * @interface IPassage
             * @augments hearsay.v1.Passage.$Properties
             * @deprecated Use hearsay.v1.Passage.$Properties instead.
             */

            /**
             * Shape of a Passage.
             * @typedef {hearsay.v1.Passage.$Properties} hearsay.v1.Passage.$Shape
             */

            /**
             * Constructs a new Passage.
             * @memberof hearsay.v1
             * @classdesc Represents a Passage.
             * @constructor
             * @param {hearsay.v1.Passage.$Properties=} [p] Properties to set
             * @property {Array.<Uint8Array>} [$unknowns] Unknown fields preserved while decoding when enabled
             */
            const Passage = function (p) {
                if (p)
                    for (var ks = $Object.keys(p), i = 0; i < ks.length; ++i)
                        if (p[ks[i]] != null && ks[i] !== "__proto__")
                            this[ks[i]] = p[ks[i]];
            };

            /**
             * Passage agoMs.
             * @member {number} agoMs
             * @memberof hearsay.v1.Passage
             * @instance
             */
            Passage.prototype.agoMs = 0;

            /**
             * Passage peer.
             * @member {number} peer
             * @memberof hearsay.v1.Passage
             * @instance
             */
            Passage.prototype.peer = 0;

            /**
             * Passage hasUpdate.
             * @member {boolean} hasUpdate
             * @memberof hearsay.v1.Passage
             * @instance
             */
            Passage.prototype.hasUpdate = false;

            /**
             * Passage words.
             * @member {hearsay.v1.WordSet.$Properties|null|undefined} words
             * @memberof hearsay.v1.Passage
             * @instance
             */
            Passage.prototype.words = null;

            /**
             * Passage copies.
             * @member {number} copies
             * @memberof hearsay.v1.Passage
             * @instance
             */
            Passage.prototype.copies = 0;

            /**
             * Encodes the specified Passage message. Does not implicitly {@link hearsay.v1.Passage.verify|verify} messages.
             * @function encode
             * @memberof hearsay.v1.Passage
             * @static
             * @param {hearsay.v1.Passage.$Properties} m Passage message or plain object to encode
             * @param {$protobuf.Writer} [w] Writer to encode to
             * @returns {$protobuf.Writer} Writer
             */
            Passage.encode = function (m, w, q) {
                if (!w)
                    w = $Writer.create();
                if (q === $undefined)
                    q = 0;
                if (q > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (m.agoMs != null && $Object.hasOwnProperty.call(m, "agoMs") && !$Object.is(m.agoMs, 0))
                    w.uint32(/* id 1, wireType 5 =*/13).float(m.agoMs);
                if (m.peer != null && $Object.hasOwnProperty.call(m, "peer") && m.peer !== 0)
                    w.uint32(/* id 2, wireType 0 =*/16).uint32(m.peer);
                if (m.hasUpdate != null && $Object.hasOwnProperty.call(m, "hasUpdate") && m.hasUpdate !== false)
                    w.uint32(/* id 3, wireType 0 =*/24).bool(m.hasUpdate);
                if (m.words != null && $Object.hasOwnProperty.call(m, "words"))
                    $root.hearsay.v1.WordSet.encode(m.words, w.uint32(/* id 4, wireType 2 =*/34).fork(), q + 1).ldelim();
                if (m.copies != null && $Object.hasOwnProperty.call(m, "copies") && m.copies !== 0)
                    w.uint32(/* id 5, wireType 0 =*/40).uint32(m.copies);
                if (m.$unknowns != null && $Object.hasOwnProperty.call(m, "$unknowns"))
                    for (var i = 0; i < m.$unknowns.length; ++i)
                        w.raw(m.$unknowns[i]);
                return w;
            };

            /**
             * Decodes a Passage message from the specified reader or buffer.
             * @function decode
             * @memberof hearsay.v1.Passage
             * @static
             * @param {$protobuf.Reader|Uint8Array} r Reader or buffer to decode from
             * @param {number} [l] Message length if known beforehand
             * @returns {hearsay.v1.Passage & hearsay.v1.Passage.$Shape} Passage
             * @throws {Error} If the payload is not a reader or valid buffer
             * @throws {$protobuf.util.ProtocolError} If required fields are missing
             */
            Passage.decode = function (r, l, z, q, g) {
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
                m = g || new $root.hearsay.v1.Passage();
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
                            if (!$Object.is(v = r.float(), 0))
                                m.agoMs = v;
                            else
                                delete m.agoMs;
                            continue;
                        }
                    case 2: {
                            if (u !== 0)
                                break;
                            if (v = r.uint32())
                                m.peer = v;
                            else
                                delete m.peer;
                            continue;
                        }
                    case 3: {
                            if (u !== 0)
                                break;
                            if (v = r.bool())
                                m.hasUpdate = v;
                            else
                                delete m.hasUpdate;
                            continue;
                        }
                    case 4: {
                            if (u !== 2)
                                break;
                            m.words = $root.hearsay.v1.WordSet.decode(r, r.size(), $undefined, q + 1, m.words);
                            continue;
                        }
                    case 5: {
                            if (u !== 0)
                                break;
                            if (v = r.uint32())
                                m.copies = v;
                            else
                                delete m.copies;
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

            return Passage;
        })();

        v1.Violation = (function() {

            /**
             * Properties of a Violation.
             * @typedef {Object} hearsay.v1.Violation.$Properties
             * @property {string|null} [what] Violation what
             * @property {number|null} [index] Violation index
             * @property {Uint8Array|null} [knownValue] Violation knownValue
             * @property {Uint8Array|null} [givenValue] Violation givenValue
             * @property {string|null} [messageId] Violation messageId
             * @property {Array.<Uint8Array>} [$unknowns] Unknown fields preserved while decoding when enabled
             */

            /**
             * Properties of a Violation.
             * @memberof hearsay.v1
             * @interface IViolation
             * @augments hearsay.v1.Violation.$Properties
             * @deprecated Use hearsay.v1.Violation.$Properties instead.
             */

            /**
             * Shape of a Violation.
             * @typedef {hearsay.v1.Violation.$Properties} hearsay.v1.Violation.$Shape
             */

            /**
             * Constructs a new Violation.
             * @memberof hearsay.v1
             * @classdesc Represents a Violation.
             * @constructor
             * @param {hearsay.v1.Violation.$Properties=} [p] Properties to set
             * @property {Array.<Uint8Array>} [$unknowns] Unknown fields preserved while decoding when enabled
             */
            const Violation = function (p) {
                if (p)
                    for (var ks = $Object.keys(p), i = 0; i < ks.length; ++i)
                        if (p[ks[i]] != null && ks[i] !== "__proto__")
                            this[ks[i]] = p[ks[i]];
            };

            /**
             * Violation what.
             * @member {string} what
             * @memberof hearsay.v1.Violation
             * @instance
             */
            Violation.prototype.what = "";

            /**
             * Violation index.
             * @member {number} index
             * @memberof hearsay.v1.Violation
             * @instance
             */
            Violation.prototype.index = 0;

            /**
             * Violation knownValue.
             * @member {Uint8Array} knownValue
             * @memberof hearsay.v1.Violation
             * @instance
             */
            Violation.prototype.knownValue = $util.newBuffer([]);

            /**
             * Violation givenValue.
             * @member {Uint8Array} givenValue
             * @memberof hearsay.v1.Violation
             * @instance
             */
            Violation.prototype.givenValue = $util.newBuffer([]);

            /**
             * Violation messageId.
             * @member {string} messageId
             * @memberof hearsay.v1.Violation
             * @instance
             */
            Violation.prototype.messageId = "";

            /**
             * Encodes the specified Violation message. Does not implicitly {@link hearsay.v1.Violation.verify|verify} messages.
             * @function encode
             * @memberof hearsay.v1.Violation
             * @static
             * @param {hearsay.v1.Violation.$Properties} m Violation message or plain object to encode
             * @param {$protobuf.Writer} [w] Writer to encode to
             * @returns {$protobuf.Writer} Writer
             */
            Violation.encode = function (m, w, q) {
                if (!w)
                    w = $Writer.create();
                if (q === $undefined)
                    q = 0;
                if (q > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (m.what != null && $Object.hasOwnProperty.call(m, "what") && m.what !== "")
                    w.uint32(/* id 1, wireType 2 =*/10).string(m.what);
                if (m.index != null && $Object.hasOwnProperty.call(m, "index") && m.index !== 0)
                    w.uint32(/* id 2, wireType 0 =*/16).uint32(m.index);
                if (m.knownValue != null && $Object.hasOwnProperty.call(m, "knownValue") && m.knownValue.length)
                    w.uint32(/* id 3, wireType 2 =*/26).bytes(m.knownValue);
                if (m.givenValue != null && $Object.hasOwnProperty.call(m, "givenValue") && m.givenValue.length)
                    w.uint32(/* id 4, wireType 2 =*/34).bytes(m.givenValue);
                if (m.messageId != null && $Object.hasOwnProperty.call(m, "messageId") && m.messageId !== "")
                    w.uint32(/* id 5, wireType 2 =*/42).string(m.messageId);
                if (m.$unknowns != null && $Object.hasOwnProperty.call(m, "$unknowns"))
                    for (var i = 0; i < m.$unknowns.length; ++i)
                        w.raw(m.$unknowns[i]);
                return w;
            };

            /**
             * Decodes a Violation message from the specified reader or buffer.
             * @function decode
             * @memberof hearsay.v1.Violation
             * @static
             * @param {$protobuf.Reader|Uint8Array} r Reader or buffer to decode from
             * @param {number} [l] Message length if known beforehand
             * @returns {hearsay.v1.Violation & hearsay.v1.Violation.$Shape} Violation
             * @throws {Error} If the payload is not a reader or valid buffer
             * @throws {$protobuf.util.ProtocolError} If required fields are missing
             */
            Violation.decode = function (r, l, z, q, g) {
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
                m = g || new $root.hearsay.v1.Violation();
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
                                m.what = v;
                            else
                                delete m.what;
                            continue;
                        }
                    case 2: {
                            if (u !== 0)
                                break;
                            if (v = r.uint32())
                                m.index = v;
                            else
                                delete m.index;
                            continue;
                        }
                    case 3: {
                            if (u !== 2)
                                break;
                            if ((v = r.bytes()).length)
                                m.knownValue = v;
                            else
                                delete m.knownValue;
                            continue;
                        }
                    case 4: {
                            if (u !== 2)
                                break;
                            if ((v = r.bytes()).length)
                                m.givenValue = v;
                            else
                                delete m.givenValue;
                            continue;
                        }
                    case 5: {
                            if (u !== 2)
                                break;
                            if ((v = r.stringVerify()).length)
                                m.messageId = v;
                            else
                                delete m.messageId;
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

            return Violation;
        })();

        v1.File = (function() {

            /**
             * Properties of a File.
             * @typedef {Object} hearsay.v1.File.$Properties
             * @property {string|null} [path] File path
             * @property {number|null} [bytes] File bytes
             * @property {string|null} [sha256] File sha256
             * @property {Array.<Uint8Array>} [$unknowns] Unknown fields preserved while decoding when enabled
             */

            /**
             * Properties of a File.
             * @memberof hearsay.v1
             * @interface IFile
             * @augments hearsay.v1.File.$Properties
             * @deprecated Use hearsay.v1.File.$Properties instead.
             */

            /**
             * Shape of a File.
             * @typedef {hearsay.v1.File.$Properties} hearsay.v1.File.$Shape
             */

            /**
             * Constructs a new File.
             * @memberof hearsay.v1
             * @classdesc Represents a File.
             * @constructor
             * @param {hearsay.v1.File.$Properties=} [p] Properties to set
             * @property {Array.<Uint8Array>} [$unknowns] Unknown fields preserved while decoding when enabled
             */
            const File = function (p) {
                if (p)
                    for (var ks = $Object.keys(p), i = 0; i < ks.length; ++i)
                        if (p[ks[i]] != null && ks[i] !== "__proto__")
                            this[ks[i]] = p[ks[i]];
            };

            /**
             * File path.
             * @member {string} path
             * @memberof hearsay.v1.File
             * @instance
             */
            File.prototype.path = "";

            /**
             * File bytes.
             * @member {number} bytes
             * @memberof hearsay.v1.File
             * @instance
             */
            File.prototype.bytes = 0;

            /**
             * File sha256.
             * @member {string} sha256
             * @memberof hearsay.v1.File
             * @instance
             */
            File.prototype.sha256 = "";

            /**
             * Encodes the specified File message. Does not implicitly {@link hearsay.v1.File.verify|verify} messages.
             * @function encode
             * @memberof hearsay.v1.File
             * @static
             * @param {hearsay.v1.File.$Properties} m File message or plain object to encode
             * @param {$protobuf.Writer} [w] Writer to encode to
             * @returns {$protobuf.Writer} Writer
             */
            File.encode = function (m, w, q) {
                if (!w)
                    w = $Writer.create();
                if (q === $undefined)
                    q = 0;
                if (q > $util.recursionLimit)
                    throw $Error("max depth exceeded");
                if (m.path != null && $Object.hasOwnProperty.call(m, "path") && m.path !== "")
                    w.uint32(/* id 1, wireType 2 =*/10).string(m.path);
                if (m.bytes != null && $Object.hasOwnProperty.call(m, "bytes") && !$Object.is(m.bytes, 0))
                    w.uint32(/* id 2, wireType 1 =*/17).double(m.bytes);
                if (m.sha256 != null && $Object.hasOwnProperty.call(m, "sha256") && m.sha256 !== "")
                    w.uint32(/* id 3, wireType 2 =*/26).string(m.sha256);
                if (m.$unknowns != null && $Object.hasOwnProperty.call(m, "$unknowns"))
                    for (var i = 0; i < m.$unknowns.length; ++i)
                        w.raw(m.$unknowns[i]);
                return w;
            };

            /**
             * Decodes a File message from the specified reader or buffer.
             * @function decode
             * @memberof hearsay.v1.File
             * @static
             * @param {$protobuf.Reader|Uint8Array} r Reader or buffer to decode from
             * @param {number} [l] Message length if known beforehand
             * @returns {hearsay.v1.File & hearsay.v1.File.$Shape} File
             * @throws {Error} If the payload is not a reader or valid buffer
             * @throws {$protobuf.util.ProtocolError} If required fields are missing
             */
            File.decode = function (r, l, z, q, g) {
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
                m = g || new $root.hearsay.v1.File();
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
                                m.path = v;
                            else
                                delete m.path;
                            continue;
                        }
                    case 2: {
                            if (u !== 1)
                                break;
                            if (!$Object.is(v = r.double(), 0))
                                m.bytes = v;
                            else
                                delete m.bytes;
                            continue;
                        }
                    case 3: {
                            if (u !== 2)
                                break;
                            if ((v = r.stringVerify()).length)
                                m.sha256 = v;
                            else
                                delete m.sha256;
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

            return File;
        })();

        return v1;
    })();

    return hearsay;
})();

export {
  $root as default
};
