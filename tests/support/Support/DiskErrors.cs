using Milena.Platform;

namespace Milena.Support;

/// <summary>Creates the exceptions that the runtime throws when a disk resource is unavailable.</summary>
public static class DiskErrors
{
    public static IOException NoSpace() => new("No space left on device.", hresult: 28);

    public static IOException NoDescriptor() => new("Too many open files.", hresult: 24);

    public static IOException InUse(string path) => new($"'{path}' is in use.", Shortages.SharingViolation);
}
