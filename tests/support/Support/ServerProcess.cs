using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace Milena.Support;

/// <summary>
/// Another project's server as a process, with a temporary folder in which it runs and keeps its log.
/// </summary>
public sealed class ServerProcess : IDisposable
{
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false })
    {
        Timeout = Wait.Timeout,
    };

    private Process? _process;

    public string Folder { get; } = Directory.CreateTempSubdirectory("milena-server-").FullName;

    /// <summary>Variables that the server gets besides those of the tests.</summary>
    public Dictionary<string, string> Variables { get; } = [];

    public bool IsStarted => _process is not null;

    public int Id => _process!.Id;

    private string Log => Path.Combine(Folder, "server.log");

    /// <summary>The environment that <c>.ci/install-servers</c> has made for a server, or null.</summary>
    public static string? FindInstalled(string name) =>
        Environment.GetEnvironmentVariable("TEST_SERVERS") is { Length: > 0 } servers
            && Directory.Exists(Path.Combine(servers, name, "bin"))
            ? Path.Combine(servers, name)
            : null;

    /// <summary>Why a test is skipped when <see cref="FindInstalled"/> finds nothing.</summary>
    public static string Missing(string server) => $"TEST_SERVERS has no {server}; .ci/install-servers installs it";

    public static bool Listens(int port)
    {
        try
        {
            using var probe = new TcpClient();
            probe.Connect(IPAddress.Loopback, port);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    /// <summary>Whether a GET succeeds, with this text in the response.</summary>
    public static bool Responds(string url, string text = "")
    {
        try
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, url);
            using var response = Http.Send(request);
            using var body = new StreamReader(response.Content.ReadAsStream());
            return response.IsSuccessStatusCode && body.ReadToEnd().Contains(text, StringComparison.Ordinal);
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    /// <summary>Writes a file below <see cref="Folder"/>, and returns its path.</summary>
    public string Write(string name, string text)
    {
        var path = Path.Combine(Folder, name);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, text + "\n");
        return path;
    }

    /// <exception cref="InvalidOperationException">
    /// The server has ended before it was ready. The message has its log.
    /// </exception>
    public void Start(string[] command, Func<bool> isReady)
    {
        var start = new ProcessStartInfo("/bin/sh", ["-c", "exec \"$@\" < /dev/null >> \"$0\" 2>&1", Log, .. command])
        {
            WorkingDirectory = Folder,
        };
        foreach (var (name, value) in Variables)
        {
            start.Environment[name] = value;
        }

        var process = Process.Start(start)!;
        _process = process;
        Wait.Until(() => process.HasExited || isReady(), () => File.ReadAllText(Log), $"{command[0]} is ready");
        if (process.HasExited)
        {
            throw new InvalidOperationException(
                $"{command[0]} has ended with code {process.ExitCode}: {File.ReadAllText(Log)}");
        }
    }

    /// <summary>Ends the server. Its folder stays.</summary>
    public void Kill()
    {
        using var process = _process;
        _process = null;
        process?.Kill(entireProcessTree: true);
        process?.WaitForExit();
    }

    public void Dispose()
    {
        Kill();
        Directory.Delete(Folder, recursive: true);
    }
}
