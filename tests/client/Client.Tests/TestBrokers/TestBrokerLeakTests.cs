using System.Diagnostics;
using System.Net.NetworkInformation;
using Milena.Support;
using Milena.Testing;
using Milena.Threading;

namespace Milena.Client.Tests.TestBrokers;

/// <summary>Runs alone, so that other tests do not affect the counts of threads and files.</summary>
[Collection(Alone.Collection)]
[Trait("Set", "Full")]
public sealed class TestBrokerLeakTests
{
    private const int Brokers = 50;

    /// <summary>Tolerance for threads that the runtime adds for its thread pool and JIT compiler.</summary>
    private const int RuntimeThreads = 15;

    [SkippableFact]
    public async Task Starting_and_stopping_fifty_brokers_leaks_no_thread_port_file_or_actor_system()
    {
        Skip.IfNot(TestProfile.IsNightly, "it starts fifty brokers; PROFILE=nightly has it");
        // Event loops are process-wide and start lazily. Start them all before taking the baseline.
        for (var i = 0; EventLoop.IsSupported && i < Environment.ProcessorCount; i++)
        {
            EventLoop.Next();
        }

        await StartAndStopBrokersAsync(3);
        var threads = CountThreads();
        var files = ListOpenFiles();
        var ports = CountListeningPorts();
        var systems = await StartAndStopBrokersAsync(Brokers);
        // Poll, because disk I/O threads exit only after ten idle seconds.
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
    public async Task A_test_folder_is_deleted_on_disposal_and_abandoned_folders_are_cleaned_up()
    {
        string path;
        using (var folder = new TestFolder())
        {
            path = folder.Path;
            await File.WriteAllTextAsync(Path.Combine(path, "file"), "");
        }

        Assert.False(Directory.Exists(path));
        // Imitate a killed process, which leaves its folder and an unlocked lock file.
        Directory.CreateDirectory(path);
        await File.WriteAllTextAsync(path + ".lock", "");
        using var folderInUse = new TestFolder();
        TestFolder.DeleteAbandonedFolders();
        Assert.False(Directory.Exists(path));
        Assert.False(File.Exists(path + ".lock"));
        Assert.True(Directory.Exists(folderInUse.Path));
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

    /// <summary>Excludes assemblies, which can be loaded at any time and then stay open.</summary>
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
    /// Returns 0 on Linux, where sockets are already counted as open files. Elsewhere the count includes ports of other
    /// processes, but those are few compared with the 150 ports that leaking brokers would leave.
    /// </summary>
    private static int CountListeningPorts() =>
        OperatingSystem.IsLinux() ? 0 : IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners().Length;
}
