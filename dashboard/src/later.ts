// The parts that no first screen needs. They share one file, which compresses far better than many small ones.

export { BackupSetup } from "./components/care/backup-setup.tsx";
export { Notices } from "./components/care/notices.tsx";
export { ShareForm } from "./components/people/share-form.tsx";
export { AccountsPage } from "./pages/accounts.tsx";
export { Automations } from "./pages/automations.tsx";
export { ConnectPage } from "./pages/connect.tsx";
export { DatasetPage } from "./pages/dataset.tsx";
export { DatasetsPage } from "./pages/datasets.tsx";
export { LinksPage } from "./pages/links.tsx";
export { PeoplePage } from "./pages/people.tsx";
export { PoliciesPage } from "./pages/policies.tsx";
export { SearchPage } from "./pages/search.tsx";
export { StorePage } from "./pages/store.tsx";
