using System.Diagnostics;
using System.Runtime.Versioning;
using System.ServiceProcess;
using System.Text;
using Milena.Host.Configuration;
using Milena.Host.Modules;

namespace Milena.Host.Commands;

/// <summary>
/// Runs a node for Windows' service manager, which tells it when to stop. <c>deploy/scripts/windows-service.ps1</c>
/// installs it.
/// </summary>
/// <remarks>
/// The service manager restarts a service whose process just exits, but not one that reports that it has stopped. So a
/// failed node exits, and a misconfigured node reports a stop, because a restart would not help.
/// </remarks>
[SupportedOSPlatform("windows")]
public sealed class WindowsService : ServiceBase
{
    private static readonly TimeSpan StopTimeout = TimeSpan.FromMinutes(2);

    private readonly IReadOnlyList<NodeModule> _modules;
    private readonly IReadOnlyList<string> _arguments;
    private readonly CancellationTokenSource _stop = new();
    private Task<int> _node = Task.FromResult(ExitCodes.Success);

    private WindowsService(IReadOnlyList<NodeModule> modules, IReadOnlyList<string> arguments)
    {
        _modules = modules;
        _arguments = arguments;
        ServiceName = "milena";
        CanShutdown = true;
    }

    /// <param name="arguments">The arguments of <c>milena start</c>, optionally preceded by <c>start</c>.</param>
    /// <returns>The program's exit code, once the service has stopped.</returns>
    public static int Run(IReadOnlyList<NodeModule> modules, IReadOnlyList<string> arguments)
    {
        using var service = new WindowsService(modules, arguments);
        Run(service);
        return service.ExitCode;
    }

    protected override void OnStart(string[] args)
    {
        // A service has no console, so its output goes to the event log.
        var log = TextWriter.Synchronized(new EventWriter(EventLog));
        Console.SetError(log);
        _node = Task.Run(() => RunNodeAsync(new Terminal(log, log)));
        _ = HandleNodeExitAsync();
    }

    protected override void OnStop()
    {
        RequestAdditionalTime((int)StopTimeout.TotalMilliseconds);
        _stop.Cancel();
        _node.GetAwaiter().GetResult();
    }

    protected override void OnShutdown() => OnStop();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _stop.Dispose();
        }

        base.Dispose(disposing);
    }

    private async Task<int> RunNodeAsync(Terminal terminal)
    {
        try
        {
            var command = new StartCommand(_modules) { Stopping = _stop.Token };
            return await command.RunAsync(_arguments, terminal);
        }
        catch (StartupException e)
        {
            await terminal.Errors.WriteLineAsync($"milena: {e.Message}");
            return ExitCodes.Usage;
        }
        catch (Exception e)
        {
            await terminal.Errors.WriteLineAsync($"milena: {e}");
            return ExitCodes.Failure;
        }
    }

    /// <summary>Ends the service when the node exits without a stop request.</summary>
    private async Task HandleNodeExitAsync()
    {
        var code = await _node;
        if (_stop.IsCancellationRequested)
        {
            return;
        }

        if (code == ExitCodes.Failure)
        {
            Environment.Exit(code);
        }

        ExitCode = code;
        Stop();
    }

    /// <summary>Writes each line as an entry of the Windows event log.</summary>
    private sealed class EventWriter(EventLog events) : TextWriter
    {
        /// <summary>The event log refuses longer texts.</summary>
        private const int MaxLength = 31_000;

        public override Encoding Encoding => Encoding.Unicode;

        public override void WriteLine(string? value)
        {
            if (!string.IsNullOrWhiteSpace(value))
            {
                events.WriteEntry(value.Length > MaxLength ? value[..MaxLength] : value);
            }
        }
    }
}
