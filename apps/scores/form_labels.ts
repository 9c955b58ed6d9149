/**
 * Wording of the score form for each merge rule, shared by the page and its script.
 *
 * @module
 */
import type { ScoreRule } from "./core/shared_scores.ts";

interface FormLabels {
  readonly title: string;
  readonly score: string;
  /** The effect of Save, as the predicate of a sentence. */
  readonly effect: string;
}

export const FORM_LABELS: Readonly<Record<ScoreRule, FormLabels>> = {
  last: { title: "Set a score", score: "Score", effect: "replaces the score" },
  max: {
    title: "Submit a score",
    score: "Score (highest is kept)",
    effect: "keeps the highest score",
  },
  sum: { title: "Add points", score: "Points", effect: "adds points" },
};
