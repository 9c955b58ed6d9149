/**
 * Adjustments to the `obscenity` word list: extra spellings, and false positives such as foreign
 * words, names and places.
 *
 * @module
 */

/** Built-in moderation rules. See words.ts for the format. */
export const DEFAULT_WORDS = `
censor dumbass*
censor fatass*
censor f uck*
censor fu ck*
censor fuc k*
censor fck you
censor fk you
censor fuk you
censor fuk off
censor phuck*
censor porno
reject ching chong

# Needed to discuss crimes.
allow incest*
allow rape*
allow rapist*

# Harmless English phrases.
allow blue tit*
allow chink in
allow chink of light
allow chinks in
allow coal tit*
allow cock a doodle doo
allow cock and bull
allow great tit*
allow kung fu
allow niggard*
allow shiite*
allow pin prick*
allow pussy willow*
allow scat
allow sex*
allow tit for tat
allow tom dick and harry

# Names.
allow bich
allow bitche
allow devil's dyke
allow dick van dyke
allow k dick
allow lee hooker
allow moby dick
allow offa's dyke
allow fck
allow fk
allow fuk
allow twatt

# Latin and Romanian: with, how.
allow cum e
allow cum esti
allow cum grano salis
allow cum laude
allow cum sa
allow cum te

# Vietnamese: influenza.
allow bi cum
allow dich cum
allow annus

# German: subscription, nude beaches, channel, ace, thick.
allow abo
allow abos
allow fkk
allow kana*
allow ein ass
allow herz ass
allow karo ass
allow kreuz ass
allow pik ass
allow dick und
allow dicker
allow sehr dick
allow so dick
allow zu dick

# French: late, grated.
allow de retard
allow des retards
allow du retard
allow en retard
allow le retard
allow retard de
allow retarder
allow un retard
allow rapp*

# Italian, Spanish and Portuguese: was, black, beacon, nappy, honeycomb, bestial.
allow bestial*
allow fanal
allow fu
allow negr*
allow panal

# Swedish, Norwegian and Danish: end, subject.
allow ar slut
allow det slut
allow fag og
allow et fag
allow slut i
allow slut med
allow slut pa
allow slutt*
allow tar slut
allow till slut
allow tog slut

# Indonesian: no.
allow ngga*
`;
