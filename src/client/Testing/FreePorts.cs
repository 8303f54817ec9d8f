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

    /// <summary>Returns the first of two consecutive free ports: a node's cluster port and its quorum port.</summary>
    /// <remarks>
    /// Another process may take a port before the node binds it. The startup then fails and is retried with new ports.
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
