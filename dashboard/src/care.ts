// The answers of the operations on backups, checks and the audit.

import type { Schemas } from "./operations.ts";

export const BACKUP_STATUS = "query:backup.status.v1";

export type Backups = Schemas["BackupStatus"];
export type Setting = Schemas["Setting"];

export type Finding = Schemas["DoctorFinding"];
export type AuditPage = Schemas["AuditPage"];
export type AuditRecord = Schemas["AuditRecord"];
export type AuditGrant = Schemas["AuditGrant"];
