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
/// Keeps some file descriptors free by closing idle log files and, if that is not enough, delaying new connections.
/// Thread-safe.
/// </summary>
/// <remarks>
/// The runtime itself needs descriptors: some to start a thread, and two for each loaded assembly. If it fails to open
/// an assembly, it never retries.
/// </remarks>
internal static class DescriptorReserve
{
    /// <summary>The number of descriptors that client connections and log files must leave free.</summary>
    public const int Full = 48;

    /// <summary>
    /// The number of descriptors that broker connections, health probes and assembly loading must leave free.
    /// </summary>
    public const int Minimum = 16;

    public static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>Null in a process that does not belong to a node. No reserve is kept there.</summary>
    public static IDescriptorOwner? Owner { get; set; }

    /// <summary>Closes idle files until <paramref name="size"/> descriptors are free.</summary>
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

            // Count again: other threads may have taken the freed descriptors. Also, if the limit was lowered, a freed
            // descriptor whose number exceeds the limit cannot be reused.
            missing = size - DescriptorTable.CountFree(size);
        }

        return true;
    }

    /// <summary>
    /// Waits until <paramref name="size"/> descriptors are free. Listeners call it before each accept.
    /// </summary>
    public static async ValueTask RestoreAsync(int size, CancellationToken cancellationToken)
    {
        while (!TryRestore(size))
        {
            await Task.Delay(RetryInterval, cancellationToken).ConfigureAwait(false);
        }
    }
}
