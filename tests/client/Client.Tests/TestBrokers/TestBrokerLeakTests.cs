using System.Diagnostics;
using System.Net.NetworkInformation;
using Milena.Support;
using Milena.Testing;
using Milena.Threading;

namespace Milena.Client.Tests.TestBrokers;

/// <summary>It runs alone, so that the threads and files that it counts are its own.</summary>
[Collection(Alone.Collection)]
[Trait("Set", "Full")]
public sealed class TestBrokerLeakTests
{
    private const int Brokers = 50;

    /// <summary>Threads that the runtime itself adds as it likes, for its pool and its compiler.</summary>
    private const int RuntimeThreads = 15;

    [SkippableFact]
    public async Task Fifty_brokers_one_after_the_other_leave_no_thread_port_file_or_actor_system()
    {
        Skip.IfNot(TestProfile.IsNightly, "it starts fifty brokers; PROFILE=nightly has it");
        // Event loops belong to the process, and start at their first use.
        for (var i = 0; EventLoop.IsSupported && i < Environment.ProcessorCount; i++)
        {
            EventLoop.Next();
        }

        await StartAndStopBrokersAsync(3);
        var threads = CountThreads();
        var files = ListOpenFiles();
        var ports = CountListeningPorts();
        var systems = await StartAndStopBrokersAsync(Brokers);
        // Threads for the disk end when they had nothing to do for ten seconds.
        await Wait.UntilAsync(() => FindLeak() is null, () => FindLeak() ?? "");

        string? FindLeak()
        {
            GC.Collect();
            GC.WaitForPendingFinalizers();
            if (CountThreads() > threads + RuntimeThreads)
            {
                return $"{CountThreads()} threads, and {threads} before";
            }

            var open = ListOpenFiles();
            if (open.Count > files.Count + 5)
            {
                return $"{open.Count} open files, and {files.Count} before. New: {string.Join(", ", open.Except(files))}";
            }

            if (CountListeningPorts() > ports + 5)
            {
                return $"{CountListeningPorts()} ports, and {ports} before";
            }

            var alive = systems.Count(system => system.IsAlive);
            return alive > 1 ? $"{alive} actor systems are still in memory" : null;
        }
    }

    [Fact]
    public async Task The_folder_of_a_broker_goes_with_it_and_that_of_a_process_that_was_killed_with_the_next_start()
    {
        string path;
        using (var folder = new TestFolder())
        {
            path = folder.Path;
            await File.WriteAllTextAsync(Path.Combine(path, "file"), "");
        }

        Assert.False(Directory.Exists(path));
        // What a killed process leaves: its folder, and a lock that nobody holds.
        Directory.CreateDirectory(path);
        await File.WriteAllTextAsync(path + ".lock", "");
        using var held = new TestFolder();
        TestFolder.DeleteAbandonedFolders();
        Assert.False(Directory.Exists(path));
        Assert.False(File.Exists(path + ".lock"));
        Assert.True(Directory.Exists(held.Path));
    }

    private static async Task<List<WeakReference>> StartAndStopBrokersAsync(int brokers)
    {
        var systems = new List<WeakReference>();
        for (var i = 0; i < brokers; i++)
        {
            await using var broker = await MilenaTestBroker.StartAsync();
            await broker.Client.SendAsync("orders", "alice", "2 apples");
            systems.Add(new WeakReference(broker.SystemOf(1)));
        }

        return systems;
    }

    private static int CountThreads()
    {
        using var process = Process.GetCurrentProcess();
        return process.Threads.Count;
    }

    /// <summary>Assemblies stay open once they are loaded, whenever that is.</summary>
    private static List<string> ListOpenFiles()
    {
        if (!OperatingSystem.IsLinux())
        {
            return [];
        }

        return Directory.GetFiles("/proc/self/fd")
            .Select(file => $"{Path.GetFileName(file)}={File.ResolveLinkTarget(file, returnFinalTarget: false)}")
            .Where(file => !file.EndsWith(".dll", StringComparison.Ordinal))
            .ToList();
    }

    /// <summary>
    /// On Linux an open port is an open file. Elsewhere those of other processes count too: they are few beside the 150
    /// that the brokers would leave.
    /// </summary>
    private static int CountListeningPorts() =>
        OperatingSystem.IsLinux() ? 0 : IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners().Length;
}
