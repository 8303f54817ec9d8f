using System.Net;
using System.Net.Sockets;

namespace Milena.Support;

/// <summary>
/// Ports of this machine that nobody listens on at the moment, and that no other test process gets while this one runs.
/// </summary>
/// <remarks>
/// A port that was handed out may be free for a while, before its node starts or after it was killed. So each process
/// has blocks of ports for itself.
/// </remarks>
public static class FreePorts
{
    /// <summary>
    /// Below the ephemeral port range, so that conflicts are rare, and below the ports of <c>Milena.Testing</c>.
    /// </summary>
    private const int Lowest = 10_000;
    private const int Highest = 21_000;
    private const int BlockSize = 200;

    private static readonly string Folder = Path.Combine(Path.GetTempPath(), $"milena-ports-{Environment.UserName}");
    private static readonly Lock AllocationLock = new();

    /// <summary>
    /// The first port of each block of this process, with the open file that keeps others away. The system closes it
    /// however the process ends.
    /// </summary>
    private static readonly List<(int First, FileStream Held)> Blocks = [];
    private static int _next;
    private static int _end;
    private static int _reusedBlockCount;

    /// <summary>
    /// Returns a free port outside the ephemeral range, so that another program's outgoing connection cannot take it
    /// before the caller listens on it.
    /// </summary>
    /// <remarks>
    /// The port above it stays free too, for the quorum of a node that gets this one as its cluster's.
    /// </remarks>
    public static int One() => InARow(2);

    /// <summary>
    /// The first of so many free ports in a row. A node's quorum listens one port above its cluster's, so it needs two.
    /// </summary>
    public static int InARow(int count)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(count, BlockSize);
        lock (AllocationLock)
        {
            while (true)
            {
                if (_next + count > _end)
                {
                    _next = ReserveBlock();
                    _end = _next + BlockSize;
                }

                var first = _next;
                _next += count;
                if (Enumerable.Range(first, count).All(IsFree))
                {
                    return first;
                }
            }
        }
    }

    /// <returns>
    /// The first port of a block that no other process has; where there is none left, of one that this process had
    /// before.
    /// </returns>
    private static int ReserveBlock()
    {
        Directory.CreateDirectory(Folder);
        const int count = (Highest - Lowest) / BlockSize;
        var from = Random.Shared.Next(count);
        for (var block = 0; block < count; block++)
        {
            var first = Lowest + ((from + block) % count * BlockSize);
            try
            {
                Blocks.Add(
                    (first,
                        new FileStream(
                            Path.Combine(Folder, $"{first}.lock"),
                            FileMode.OpenOrCreate,
                            FileAccess.ReadWrite,
                            FileShare.None)));
                return first;
            }
            catch (IOException)
            {
                // Another process has it, or this one.
            }
        }

        if (Blocks.Count <= 0)
        {
            throw new InvalidOperationException(
                $"Other test processes have all ports from {Lowest} to {Highest}: see {Folder}.");
        }

        return Blocks[_reusedBlockCount++ % Blocks.Count].First;
    }

    private static bool IsFree(int port)
    {
        try
        {
            // It does not listen: a child process that is forked just now holds the socket for a moment, and would keep
            // the port from its user.
            using var probe = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            probe.Bind(new IPEndPoint(IPAddress.Loopback, port));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
