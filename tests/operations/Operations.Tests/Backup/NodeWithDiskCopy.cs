using Milena.Client;
using Milena.Support;

namespace Milena.Operations.Tests.Backup;

/// <summary>A running node whose data directory a test can copy, and later put back.</summary>
internal sealed class NodeWithDiskCopy : IDisposable
{
    private readonly NodeProcess _node = new();
    private readonly DirectoryInfo _copy = Directory.CreateTempSubdirectory("milena-disk-");

    public NodeWithDiskCopy() => StartNode();

    public string Address => _node.Address;

    public MilenaClient Connect() => MilenaClient.Connect(Address);

    public void Restart() => RunWhileStopped(() => { });

    public void CopyDisk() => RunWhileStopped(() => CopyFiles(_node.Data, _copy.FullName));

    public void PutDiskBack() => RunWhileStopped(() =>
    {
        Directory.Delete(_node.Data, recursive: true);
        CopyFiles(_copy.FullName, _node.Data);
    });

    public void Dispose()
    {
        _node.Dispose();
        _copy.Delete(recursive: true);
    }

    private void RunWhileStopped(Action change)
    {
        Assert.Equal(0, _node.Stop());
        change();
        StartNode();
    }

    private void StartNode() => _node.Start([.. NodeProcess.SmallCoordinators, "--set", "log.cleaner.backoff.ms=100"]);

    private static void CopyFiles(string from, string to)
    {
        foreach (var file in Directory.EnumerateFiles(from, "*", SearchOption.AllDirectories))
        {
            var target = Path.Combine(to, Path.GetRelativePath(from, file));
            Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            File.Copy(file, target);
        }
    }
}
