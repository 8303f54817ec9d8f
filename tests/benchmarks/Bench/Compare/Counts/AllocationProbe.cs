using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Milena.Support;

namespace Milena.Bench.Compare;

/// <summary>
/// Asks a node how many bytes it has allocated. A thread that <see cref="StartupHook"/> adds to the node responds.
/// </summary>
/// <remarks>That thread allocates nothing for a response, and uses no system call that Linux counts as I/O.</remarks>
internal sealed class AllocationProbe : IDisposable
{
    private const string PortVariable = "BENCH_ALLOCATION_PORT";

    private readonly TcpClient _client;

    public AllocationProbe(int port)
    {
        _client = new TcpClient { NoDelay = true, ReceiveTimeout = (int)Wait.Timeout.TotalMilliseconds };
        _client.Connect(IPAddress.Loopback, port);
    }

    /// <summary>The environment variables with which a node responds on this port.</summary>
    public static Dictionary<string, string> CreateVariables(int port) => new()
    {
        ["DOTNET_STARTUP_HOOKS"] = typeof(StartupHook).Assembly.Location,
        [PortVariable] = port.ToString(CultureInfo.InvariantCulture),
    };

    /// <summary>Runs in the node, so it must not use other assemblies of the tests.</summary>
    public static void StartServing()
    {
        var port = int.Parse(Environment.GetEnvironmentVariable(PortVariable)!, CultureInfo.InvariantCulture);
        var listener = new TcpListener(IPAddress.Loopback, port);
        listener.Start();
        new Thread(() => ServeConnections(listener)) { IsBackground = true }.Start();
    }

    public long ReadAllocatedBytes()
    {
        Span<byte> count = stackalloc byte[sizeof(long)];
        _client.GetStream().WriteByte(0);
        _client.GetStream().ReadExactly(count);
        return BitConverter.ToInt64(count);
    }

    public void Dispose() => _client.Dispose();

    private static void ServeConnections(TcpListener listener)
    {
        var count = new byte[sizeof(long)];
        while (true)
        {
            using var socket = listener.AcceptSocket();
            while (socket.Receive(count) > 0)
            {
                BitConverter.TryWriteBytes(count, GC.GetTotalAllocatedBytes(precise: true));
                socket.Send(count);
            }
        }
    }
}
