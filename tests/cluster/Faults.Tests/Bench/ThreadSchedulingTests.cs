using System.Globalization;
using Milena.Support;

namespace Milena.Faults.Tests.Bench;

/// <summary>The Linux scheduling policy of a node's threads.</summary>
[Trait("Set", "Full")]
public sealed class ThreadSchedulingTests
{
    // The values of SCHED_OTHER, SCHED_BATCH and SCHED_RR.
    private const string DefaultPolicy = "0";
    private const string Batch = "3";
    private const string RoundRobin = "2";

    [SkippableFact]
    public void All_threads_of_a_clustered_node_use_SCHED_BATCH() =>
        Assert.Equal([Batch], StartNodeAndReadPolicies([], CreateClusterArguments()));

    [SkippableFact]
    public void A_standalone_node_keeps_the_default_policy() =>
        Assert.Equal([DefaultPolicy], StartNodeAndReadPolicies([], []));

    /// <remarks>SCHED_IDLE would test the same, but parallel tests could then starve the node.</remarks>
    [SkippableFact]
    public void A_node_keeps_the_policy_that_it_was_started_with()
    {
        Skip.IfNot(
            TestProfile.IsNightly,
            "a node with a real-time policy starves the tests beside it; PROFILE=nightly has it");
        Skip.IfNot(
            OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess, "only root may give a program this policy");
        Assert.Equal([RoundRobin], StartNodeAndReadPolicies(["chrt", "--rr", "1"], CreateClusterArguments()));
    }

    private static string[] CreateClusterArguments()
    {
        var address = $"127.0.0.1:{FreePorts.InARow(2)}";
        return ["--cluster-listen", address, "--join", address];
    }

    private static IEnumerable<string> StartNodeAndReadPolicies(IReadOnlyList<string> launcher, string[] arguments)
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "the policies are Linux's");
        using var node = new NodeProcess { Launcher = launcher }.Start(arguments);
        var threads = Directory.GetDirectories(
            string.Create(CultureInfo.InvariantCulture, $"/proc/{node.ProcessId}/task"));
        return threads.Select(ReadPolicy).OfType<string>().Distinct().ToList();
    }

    /// <returns>Null if the thread has ended.</returns>
    private static string? ReadPolicy(string thread)
    {
        try
        {
            // proc(5): "policy" is field 41. Count from field 3, because field 2 (the name) may contain spaces.
            var line = File.ReadAllText(Path.Combine(thread, "stat"));
            return line[(line.LastIndexOf(')') + 2)..].Split(' ')[41 - 3];
        }
        catch (IOException) when (!Directory.Exists(thread))
        {
            return null;
        }
    }
}
