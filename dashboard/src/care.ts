// The answers of the operations on backups, checks and the audit.

export const BACKUP_STATUS = "query:backup.status.v1";

/** The output of `query:backup.status.v1`. */
export interface Backups {
  last?: {
    id: string;
    to: string;
    time_us: number;
    index: number;
    bytes: number;
    capsules: boolean;
    is_encrypted: boolean;
  };
  schedule?: { to: string; interval_seconds: number; trouble?: string };
  recovery_key?: string;
}

/** The output of `query:config.get.v1`. */
export interface Setting {
  key: string;
  value: string;
  overridden_by: string | null;
}

/** The output of `query:doctor.check.v1`. */
export interface Diagnosis {
  checks: { check: string; seen: string }[];
  findings: Finding[];
}

export interface Finding {
  check: string;
  id: string;
  finding: string;
  remedy: string;
  command?: string;
}

/** The output of `query:audit.list.v1`. */
export interface AuditPage {
  records: AuditRecord[];
  grants: AuditGrant[];
  next?: number;
}

export interface AuditRecord {
  index: number;
  position: number;
  timestamp_us: number;
  key: string;
  summary: string;
  failure?: string;
  grants?: number[];
}

export interface AuditGrant {
  id: number;
  program: string;
  method: string;
  prefix?: string;
  revoked: boolean;
}
