// Why a call or an attempt fails.

/** The base of `Passing` and `Permanent`. The worker's refusals are failures too. */
export class Failure extends Error {}

/** Another attempt may succeed. */
export class Passing extends Failure {
  name = "Passing";
}

/** No attempt can succeed, so the job becomes a dead letter at once. */
export class Permanent extends Failure {
  name = "Permanent";
}
