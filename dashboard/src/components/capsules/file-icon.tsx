import {
  File,
  FileArchive,
  FileSpreadsheet,
  FileText,
  Film,
  Image,
  type LucideIcon,
  Mail,
  Music,
} from "lucide-preact";
import { type Kind, kindOf } from "../../capsules/kinds.ts";
import type { Capsule } from "../../capsules/types.ts";

const OF_KIND: Record<Kind, LucideIcon> = {
  picture: Image,
  raw: Image,
  video: Film,
  pdf: FileText,
};

const OF_NAME = [
  { pattern: /\.(txt|md|rtf|docx?|odt|pages)$/i, icon: FileText },
  { pattern: /\.(csv|xlsx?|ods|numbers)$/i, icon: FileSpreadsheet },
  { pattern: /\.(zip|tar|t?gz|xz|zst|7z|rar)$/i, icon: FileArchive },
  { pattern: /\.(mp3|m4a|flac|ogg|opus|wav)$/i, icon: Music },
  { pattern: /\.(eml|mbox)$/i, icon: Mail },
];

export function FileIcon({ file }: { file: Capsule }) {
  const kind = kindOf(file);
  const named = OF_NAME.find(({ pattern }) => pattern.test(file.path));
  const Icon = kind ? OF_KIND[kind] : (named?.icon ?? File);
  return <Icon aria-hidden="true" size={20} />;
}
