using Microsoft.Extensions.Logging.Abstractions;
using Milena.Host;
using Milena.Host.Configuration;

namespace Milena.Broker.Tests.Storage;

public sealed class BallastTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory();

    [Theory]
    [InlineData(1 << 20, true)]
    [InlineData(0, false)]
    public void A_directory_with_only_the_metadata_log_gets_ballast_unless_the_reserve_is_off(
        long reserveBytes, bool hasBallast)
    {
        var logs = Path.Combine(_folder.FullName, "logs");
        var metadata = Path.Combine(_folder.FullName, "metadata");
        string[] arguments = ["--node-id", "1", "--data", logs, "--set", $"metadata.log.dir={metadata}"];
        var configuration = NodeConfiguration.Load(CommandLine.Parse(modules: [], arguments), environment: []);
        using var locks = DirectoryLocks.Take([logs, metadata]);
        using var directories = DataDirectories.Open(
            configuration, "cluster", locks, NullLoggerFactory.Instance, TimeProvider.System, TimeProvider.System);

        new Ballast(NullLogger.Instance)
            .AdjustWithMetadata(directories, directories.Logs.All[0], freeBytes: 1 << 30, reserveBytes);

        Assert.Equal(hasBallast, File.Exists(Path.Combine(metadata, "ballast")));
    }

    public void Dispose() => _folder.Delete(recursive: true);
}
