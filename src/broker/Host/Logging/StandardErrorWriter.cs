using System.Runtime.InteropServices;

namespace Milena.Host;

/// <summary>
/// Writes to standard error with a timeout, so that a pipe that is no longer read cannot block the node. Windows has no
/// way to detect this case, so writes may block there.
/// </summary>
internal static partial class StandardErrorWriter
{
    private const int StandardErrorDescriptor = 2;

    /// <summary>POLLOUT.</summary>
    private const short Writable = 4;

    /// <summary>
    /// The number of characters per write. A writable Linux pipe accepts 4,096 bytes without blocking, and one UTF-16
    /// character takes at most three bytes in UTF-8.
    /// </summary>
    private const int MaxPieceLength = 1300;

    /// <exception cref="IOException">
    /// The write has failed, or the reader has taken nothing within the timeout.
    /// </exception>
    public static void WriteLine(string line, TimeSpan timeout)
    {
        foreach (var piece in (line + Environment.NewLine).Chunk(MaxPieceLength))
        {
            if (!TryWaitUntilWritable(timeout))
            {
                throw new IOException("Standard error is not read.");
            }

            Console.Error.Write(piece);
        }
    }

    private static bool TryWaitUntilWritable(TimeSpan timeout)
    {
        if (OperatingSystem.IsWindows())
        {
            return true;
        }

        var request = new PollRequest { Descriptor = StandardErrorDescriptor, Events = Writable };
        var hasTimedOut = Poll(ref request, count: 1, (int)timeout.TotalMilliseconds) == 0;
        return !hasTimedOut;
    }

    [LibraryImport("libc", EntryPoint = "poll")]
    private static partial int Poll(ref PollRequest request, nuint count, int timeoutMs);

    /// <summary><c>struct pollfd</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct PollRequest
    {
        public int Descriptor;
        public short Events;
        public short ReturnedEvents;
    }
}
