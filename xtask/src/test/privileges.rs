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

const NEEDS: [Need; 5] = [
    Need {
        probe: r#"at=$(mktemp -d); mount -t tmpfs none "$at" && umount "$at"; was=$?; rmdir "$at"; exit $was"#,
        reason: "a small disk needs root",
        is_of_machine: false,
        tests: &[
            "capsules::growth::a_disk_that_fills_or_vanishes_during_a_move_loses_nothing",
            "capsules::growth::a_full_house_warns_in_time_and_gains_room_by_a_join_in_spite_of_a_power_cut",
            "capsules::growth::a_full_member_gives_up_its_own_copies_of_the_trash_and_no_version",
            "capsules::growth::a_member_retires_only_once_its_copies_have_found_room_elsewhere",
            "capsules::growth::six_unequal_disks_are_used_up_and_a_seventh_takes_only_what_it_must",
            "care::backup::a_cut_log_settings_and_secrets_survive_a_full_disk_and_a_killed_restore",
            "care::schedule::without_leases_the_leader_backs_up_and_a_full_disk_costs_no_backup",
            "disks::a_leader_whose_disk_fills_hands_over_and_goes_on_when_there_is_room",
            "disks::low_disk_space_purges_the_oldest_trash_and_is_reported",
            "disks::capsules_stop_before_the_log_does_and_gc_frees_the_disk",
            "disks::the_data_directory_may_be_a_folder_on_a_disk_but_not_its_root",
            "jobs::disks::a_full_node_refuses_new_jobs_and_loses_none",
            "jobs::disks::a_full_worker_fails_the_attempt_and_stores_no_part_of_a_result",
            "soak::everything_that_was_acknowledged_outlives_a_week_of_faults",
            "survival::growing::the_prediction_holds_in_a_first_growing_house",
            "survival::growing::the_prediction_holds_in_a_second_growing_house",
        ],
    },
    Need {
        probe: "ip netns add althing$$ && ip netns delete althing$$",
        reason: "a network to cut needs root and `ip netns`",
        is_of_machine: false,
        tests: &[
            "fourth_release::its_backup_restores",
            "fourth_release::its_data_opens_whole",
            "jobs::severed::only_the_holder_on_the_side_of_the_majority_takes_effect",
            "severed::a_partitioned_leader_commits_nothing_and_serves_no_stale_read",
            "severed::one_way_links_do_not_block_other_nodes",
            "severed::without_a_majority_nothing_is_decided_until_there_is_one",
            "spokes::two_hosts_need_one_grant",
            "survival::address::a_second_realm_leaves_the_name_to_the_first_and_both_say_so",
            "survival::address::a_token_and_an_authority_outlive_the_machine_that_made_them",
            "survival::address::an_empty_realm_or_an_old_image_at_the_address_of_a_member_is_a_rival",
            "survival::address::each_authority_vouches_for_what_it_should_and_no_more",
            "survival::address::no_token_goes_to_another_machine_unencrypted",
            "survival::houses::the_prediction_holds_in_a_first_house",
            "survival::houses::the_prediction_holds_in_a_second_house",
            "survival::houses::the_prediction_holds_in_a_third_house",
            "survival::joining::an_address_that_the_machine_has_lost_is_named_with_its_remedy",
            "survival::joining::invited_owners_reach_each_other_follow_dhcp_and_outlive_the_first_machine",
            "survival::joining::voters_without_a_port_are_a_problem_that_the_suggested_command_fixes",
        ],
    },
    Need {
        probe: "test -w /sys/fs/cgroup/memory/memory.limit_in_bytes \
            || { test -w /sys/fs/cgroup && grep -qw memory /sys/fs/cgroup/cgroup.subtree_control; }",
        reason: "a limit of memory needs root and the cgroups' controller of memory",
        is_of_machine: true,
        tests: &["care::memory::a_small_voter_measures_compiles_python_and_stays_in_the_realm"],
    },
    Need {
        probe: "modprobe --first-time gpio-sim && modprobe -r gpio-sim",
        reason: "the kernel module gpio-sim cannot be loaded",
        is_of_machine: true,
        tests: &["gpio::lines_of_the_kernels_simulator_are_driven_read_and_watched"],
    },
    Need {
        probe: "modprobe --first-time i2c-stub chip_addr=0x48 && modprobe -r i2c-stub",
        reason: "the kernel module i2c-stub cannot be loaded",
        is_of_machine: true,
        tests: &["i2c::registers_of_the_kernels_stub_are_written_and_read"],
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
