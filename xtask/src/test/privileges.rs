//! The tests that need extra privileges, and whether this machine can run them.
//!
//! These tests fail if their requirements are missing, so they are excluded by name and reported as not run.

use super::report;
use crate::{Result, command::works};
use std::process::Command;

struct Need {
    /// A shell script that succeeds if the requirement is met. It has no lasting side effects.
    probe: &'static str,
    reason: &'static str,
    /// Whether this is a limitation of the machine itself. In CI, nothing else allows skipping a test.
    is_of_machine: bool,
    tests: &'static [&'static str],
}

const NEEDS: [Need; 6] = [
    Need {
        probe: r#"at=$(mktemp -d); mount -t tmpfs none "$at" && umount "$at"; was=$?; rmdir "$at"; exit $was"#,
        reason: "a small disk needs root",
        is_of_machine: false,
        tests: &[
            "capsules::derived::a_put_on_a_full_disk_evicts_the_cache_before_the_trash",
            "capsules::growth::no_data_is_lost_if_a_disk_fills_or_vanishes_during_a_move",
            "capsules::growth::full_cluster_warns_early_and_a_join_adds_space_despite_a_power_cut",
            "capsules::growth::full_member_drops_its_trash_copies_without_losing_versions",
            "capsules::growth::member_leaves_only_after_its_copies_are_moved",
            "capsules::growth::six_unequal_disks_fill_up_and_adding_a_seventh_moves_minimal_data",
            "care::backup::truncated_log_settings_and_secrets_survive_a_full_disk_and_a_killed_restore",
            "care::folders::compiled_images_are_reused_on_a_noexec_disk",
            "care::folders::nodes_are_created_and_replaced_at_the_top_of_a_disk",
            "care::schedule::leader_runs_backups_without_leases_and_a_full_disk_loses_none",
            "disks::leader_with_a_full_disk_steps_down_and_recovers_when_space_is_freed",
            "disks::low_disk_space_purges_the_oldest_trash_and_is_reported",
            "disks::capsule_writes_fail_before_log_writes_and_gc_frees_space",
            "jobs::disks::node_with_a_full_disk_rejects_new_jobs_and_keeps_existing_ones",
            "jobs::disks::worker_with_a_full_disk_fails_the_attempt_without_a_partial_result",
            "soak::acknowledged_data_survives_a_week_of_faults",
            "survival::growing::failure_prediction_is_accurate_in_growing_cluster_1",
            "survival::growing::failure_prediction_is_accurate_in_growing_cluster_2",
        ],
    },
    Need {
        probe: "ip netns add althing$$ && ip netns delete althing$$",
        reason: "a network to cut needs root and `ip netns`",
        is_of_machine: false,
        tests: &[
            "care::folders::ordinary_users_and_the_debian_service_get_working_folders_and_advice",
            "care::retries::a_retry_saves_its_own_flags_and_follows_the_members",
            "containers::one_container_guards_its_volume_and_secrets_and_restores_its_backup",
            "containers::three_containers_form_a_realm_and_replacing_one_loses_nothing",
            "jobs::severed::only_the_majority_side_lease_holder_can_write",
            "releases::of_14e018d7::backup_restores_and_ends_the_passwords",
            "releases::of_14e018d7::data_opens_whole",
            "releases::of_5662a800::backup_restores",
            "releases::of_5662a800::data_opens_whole",
            "severed::a_partitioned_leader_commits_nothing_and_serves_no_stale_read",
            "severed::one_way_links_do_not_block_other_nodes",
            "severed::nothing_commits_until_quorum_is_restored",
            "severed::requests_that_wait_for_a_partition_to_end_obey_a_revocation",
            "severed::s3_requests_that_wait_for_a_partition_to_end_obey_a_revocation",
            "slow_links::a_far_leader_gives_way_and_a_far_follower_holds_up_nobody",
            "slow_links::a_realm_whose_links_are_all_slow_still_works",
            "slow_links::an_upload_over_a_thin_link_takes_no_voter_offline_and_crosses_it_once",
            "slow_links::uploads_and_large_values_pass_when_all_links_are_thin",
            "slow_links::writes_go_on_beside_an_upload_from_a_leader_with_a_thin_link",
            "spokes::connecting_a_spoke_to_a_hub_takes_one_grant",
            "survival::address::networks::a_late_network_gets_probes_announcements_and_answers_over_ipv6",
            "survival::address::networks::voters_find_each_other_after_a_new_router_despite_a_wrong_answer",
            "survival::address::networks::a_machine_joins_and_reconnects_through_a_second_network",
            "survival::address::networks::a_realm_forms_and_moves_on_a_network_with_only_ipv6",
            "survival::address::networks::a_closed_peer_port_is_reported_until_it_opens",
            "survival::address::networks::a_client_confirms_the_address_that_a_lone_member_cannot_reach",
            "survival::address::networks::a_dual_stack_machine_invites_at_both_addresses",
            "survival::address::networks::a_detour_does_not_become_the_advertised_address",
            "survival::address::networks::doctor_gives_the_remedy_for_an_address_without_a_certificate",
            "survival::address::second_realm_yields_the_hostname_and_both_report_the_conflict",
            "survival::address::token_and_ca_survive_the_loss_of_the_machine_that_created_them",
            "survival::address::empty_realm_or_old_image_at_a_member_address_is_reported_as_a_conflict",
            "survival::address::each_ca_is_trusted_only_for_its_intended_names",
            "survival::address::tokens_are_never_sent_to_another_machine_unencrypted",
            "survival::address::webdav::rclone_finishes_although_its_host_goes_silent",
            "survival::houses::failure_prediction_is_accurate_in_random_cluster_1",
            "survival::houses::failure_prediction_is_accurate_in_random_cluster_2",
            "survival::houses::failure_prediction_is_accurate_in_random_cluster_3",
            "survival::joining::stale_configured_address_is_reported_with_a_fix",
            "survival::joining::invited_owners_stay_connected_across_dhcp_changes_and_loss_of_the_founder",
            "survival::joining::voters_without_a_peer_port_are_reported_with_a_working_fix",
        ],
    },
    Need {
        probe: "test -w /sys/fs/cgroup/memory/memory.limit_in_bytes \
            || { test -w /sys/fs/cgroup && grep -qw memory /sys/fs/cgroup/cgroup.subtree_control; }",
        reason: "a limit of memory needs root and the cgroups' controller of memory",
        is_of_machine: true,
        tests: &[
            "care::memory::low_memory_voter_reads_sensors_and_compiles_python_without_dropping_out",
            "greedy::a_small_node_serves_a_writer_among_large_deep_slow_and_stalled_requests",
        ],
    },
    Need {
        probe: "test -w /dev/fuse && unshare --mount true",
        reason: "a mounted drive needs root and /dev/fuse",
        is_of_machine: true,
        tests: &["webdav::mounts::davfs2_copies_a_folder_of_many_files"],
    },
    Need {
        probe: "modprobe --first-time gpio-sim && modprobe -r gpio-sim",
        reason: "the kernel module gpio-sim cannot be loaded",
        is_of_machine: true,
        tests: &["gpio::gpio_sim_supports_writes_reads_and_edge_waits"],
    },
    Need {
        probe: "modprobe --first-time i2c-stub chip_addr=0x48 && modprobe -r i2c-stub",
        reason: "the kernel module i2c-stub cannot be loaded",
        is_of_machine: true,
        tests: &["i2c::i2c_stub_registers_round_trip"],
    },
];

/// Removes the tests that this machine cannot run from `tests`, and reports them.
pub(super) fn remove_excused(tests: &mut Vec<String>) -> Result<()> {
    for need in &NEEDS {
        let has_need = |test: &String| need.tests.contains(&test.as_str());
        if !tests.iter().any(has_need) || works(Command::new("sh").args(["-c", need.probe])) {
            continue;
        }
        if !need.is_of_machine && super::is_ci() {
            return Err(format!("{}, and CI must run these tests: {:?}", need.reason, need.tests));
        }
        for test in tests.extract_if(.., |test| has_need(test)) {
            report::not_run(&test, need.reason);
        }
    }
    Ok(())
}
