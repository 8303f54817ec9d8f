using Milena.Support;

namespace Milena.Broker.Tests.Storage;

internal enum ScarceResource
{
    Space,
    Descriptors,
    Memory,

    /// <summary>Another program holds the files open.</summary>
    Files,
}

/// <summary>Injects resource shortages into a test disk at any step of an operation. Thread-safe.</summary>
internal sealed class DiskShortages
{
    private readonly Lock _lock = new();
    private ScarceResource _resource;
    private int _usesLeft;
    private int _failuresLeft;

    public DiskShortages(FaultyDisk disk)
    {
        disk.Fault = Use;
        disk.FolderOpened = path => Use(DiskOperation.Open, path);
    }

    public int Failures { get; private set; }

    /// <summary>Allows <paramref name="afterUses"/> uses, then fails the next <paramref name="failures"/>.</summary>
    public void Begin(ScarceResource resource, int afterUses, int failures)
    {
        lock (_lock)
        {
            _resource = resource;
            _usesLeft = afterUses;
            _failuresLeft = failures;
        }
    }

    public void BeginAny(Random random) =>
        Begin(
            (ScarceResource)random.Next(4), afterUses: random.Next(1 << random.Next(6)), failures: 1 << random.Next(5));

    public void End() => Begin(default, afterUses: 0, failures: 0);

    private void Use(DiskOperation operation, string path)
    {
        lock (_lock)
        {
            if (_failuresLeft == 0 || CreateShortageError(operation, path) is not { } error)
            {
                return;
            }

            _usesLeft--;
            if (_usesLeft >= 0)
            {
                return;
            }

            _failuresLeft--;
            Failures++;
            throw error;
        }
    }

    private Exception? CreateShortageError(DiskOperation operation, string path) => (_resource, operation) switch
    {
        (ScarceResource.Space, DiskOperation.Write or DiskOperation.Move) => DiskErrors.NoSpace(),
        (ScarceResource.Descriptors, DiskOperation.Open) => DiskErrors.NoDescriptor(),
        (ScarceResource.Memory, DiskOperation.Write or DiskOperation.SetLength or DiskOperation.Move) =>
            new InsufficientMemoryException(),
        (ScarceResource.Files, DiskOperation.Open or DiskOperation.Move or DiskOperation.Delete) =>
            DiskErrors.InUse(path),
        _ => null,
    };
}
