using System.Diagnostics;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

/// <summary>A Java program takes the lock that Kafka takes on each of its log directories.</summary>
[Trait("Set", "Full")]
public sealed class DirectoryLockTests : IDiskErrorSink, IDisposable
{
    private const string Cluster = "AAAAAAAAAAAAAAAAAAAAAQ";
    private readonly string _directory = Directory.CreateTempSubdirectory("milena-lock-").FullName;

    private string LockFile => Path.Combine(_directory, LogDirectory.LockFile);

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    void IDiskErrorSink.DiskFailed(string logDirectory, Exception error) => Assert.Fail(error.ToString());

    [SkippableFact]
    public void A_node_refuses_the_directory_of_a_running_Kafka_and_changes_nothing_in_it()
    {
        using (var kafka = StartJava())
        {
            Assert.Equal("locked", kafka.StandardOutput.ReadLine());
            Assert.False(TryOpen(out _, out var problem));
            Assert.Contains("already in use by another process", problem, StringComparison.Ordinal);
            Assert.Equal([LockFile], Directory.GetFileSystemEntries(_directory));
            Stop(kafka);
        }
        Assert.True(TryOpen(out var directory, out var none), none);
        directory!.Dispose();
    }

    [SkippableFact]
    public void Kafka_refuses_the_directory_of_a_running_node_until_the_node_lets_it_go()
    {
        Assert.True(TryOpen(out var directory, out var problem), problem);
        // Open and close the file. Closing any descriptor would release a process-wide lock, but not this one.
        Assert.Throws<IOException>(() => File.OpenRead(LockFile));
        using (var rejected = StartJava())
        {
            Assert.Equal("refused", rejected.StandardOutput.ReadLine());
            Stop(rejected);
        }
        directory!.Dispose();
        using var kafka = StartJava();
        Assert.Equal("locked", kafka.StandardOutput.ReadLine());
        Stop(kafka);
    }

    private bool TryOpen(out LogDirectory? directory, out string problem) =>
        LogDirectory.TryOpen(
            _directory,
            Cluster,
            1,
            new LogEnvironment(PhysicalDisk.Instance, TestClock.Create(), new Random(1), this),
            out directory,
            out problem);

    private Process StartJava()
    {
        var found = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)
            .Any(folder => File.Exists(Path.Combine(folder, "javac")));
        const string Hint = "javac is missing: apt-get install default-jdk-headless";
        Assert.True(found || Environment.GetEnvironmentVariable("CI") is null, Hint);
        Skip.IfNot(found, Hint);
        var start = new ProcessStartInfo(
            "java",
            [
                .. QuickJava.Options,
                Path.Combine(AppContext.BaseDirectory, "Storage", "Java", "HoldLock.java"),
                LockFile,
            ])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        return Process.Start(start)!;
    }

    private static void Stop(Process java)
    {
        java.StandardInput.Close();
        java.WaitForExit();
    }
}
