using System.Net;
using System.Net.Sockets;

namespace Milena.Testing;

/// <summary>Finds free ports for nodes that must know each other's ports before they start.</summary>
internal static class FreePorts
{
    /// <summary>Below the operating systems' ephemeral ports, so that other processes rarely take them.</summary>
    private const int Lowest = 21_000;
    private const int Highest = 32_000;

    private static int _next = Random.Shared.Next(Lowest, Highest);

    /// <summary>The first of two free ports in a row: a node's quorum listens one port above its cluster's.</summary>
    /// <remarks>
    /// Another process may still take one before the node does. Its start fails then, and is tried again with others.
    /// </remarks>
    public static int FindPair()
    {
        while (true)
        {
            var first = Lowest + (Interlocked.Add(ref _next, 2) % (Highest - Lowest));
            if (IsFree(first) && IsFree(first + 1))
            {
                return first;
            }
        }
    }

    private static bool IsFree(int port)
    {
        try
        {
            using var probe = new TcpListener(IPAddress.Loopback, port);
            probe.Start();
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
