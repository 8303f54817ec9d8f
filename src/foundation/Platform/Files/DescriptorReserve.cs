namespace Milena.Platform;

/// <summary>The owner of a process's file descriptors.</summary>
internal interface IDescriptorOwner
{
    /// <returns>False if every open file is in use.</returns>
    bool TryCloseIdleFile();

    /// <summary>Called again and again while the reserve cannot be restored.</summary>
    void ReportShortage();
}

/// <summary>
/// Keeps some file descriptors free: idle log files close, and then new connections wait. Thread-safe.
/// </summary>
/// <remarks>
/// .NET needs descriptors to start a thread, keeps two for each assembly, and never again tries to load an assembly
/// that it could not open.
/// </remarks>
internal static class DescriptorReserve
{
    /// <summary>What clients' connections and log files leave free.</summary>
    public const int Full = 48;

    /// <summary>What brokers' connections, health probes and the loading of code leave free.</summary>
    public const int Minimum = 16;

    public static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>Null in a process that does not belong to a node. No reserve is kept there.</summary>
    public static IDescriptorOwner? Owner { get; set; }

    /// <summary>Closes idle files until so many descriptors are free.</summary>
    public static bool TryRestore(int size)
    {
        if (Owner is not { } owner)
        {
            return true;
        }

        var missing = size - DescriptorTable.CountFree(size);
        while (missing > 0)
        {
            for (var closed = 0; closed < missing; closed++)
            {
                if (!owner.TryCloseIdleFile())
                {
                    owner.ReportShortage();
                    return false;
                }
            }

            // Other threads may have taken them, and a number above a lowered limit is of no use.
            missing = size - DescriptorTable.CountFree(size);
        }

        return true;
    }

    /// <summary>Completes when so many descriptors are free. A port awaits it before each accept.</summary>
    public static async ValueTask RestoreAsync(int size, CancellationToken cancellationToken)
    {
        while (!TryRestore(size))
        {
            await Task.Delay(RetryInterval, cancellationToken).ConfigureAwait(false);
        }
    }
}
