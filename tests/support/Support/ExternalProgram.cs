using System.Diagnostics;

namespace Milena.Support;

/// <summary>The exit code and output of a finished process.</summary>
public sealed record ProgramResult(string Command, int ExitCode, string Output, string Error)
{
    /// <summary>Its standard output, followed by its standard error.</summary>
    public string Text => Output + Error;

    /// <returns>Its standard output.</returns>
    /// <exception cref="InvalidOperationException">
    /// The exit code is not 0. The message has all that it printed.
    /// </exception>
    public string EnsureSuccess()
    {
        if (ExitCode != 0)
        {
            throw new InvalidOperationException($"{Command} ended with {ExitCode}: {Text}");
        }

        return Output;
    }
}

/// <summary>Runs a program to its end. <see cref="RunningProgram"/> is for one that runs beside the test.</summary>
public static class ExternalProgram
{
    private const int MaxReportedCharacters = 50_000;

    /// <inheritdoc cref="RunAsync(ProcessStartInfo, byte[], TimeSpan?)"/>
    public static ProgramResult Run(string program, params string[] arguments) =>
        Run(new ProcessStartInfo(program, arguments));

    /// <inheritdoc cref="RunAsync(ProcessStartInfo, byte[], TimeSpan?)"/>
    public static ProgramResult Run(ProcessStartInfo start, byte[]? input = null, TimeSpan? timeout = null) =>
        RunAsync(start, input, timeout).GetAwaiter().GetResult();

    /// <inheritdoc cref="RunAsync(ProcessStartInfo, byte[], TimeSpan?)"/>
    public static Task<ProgramResult> RunAsync(string program, params string[] arguments) =>
        RunAsync(new ProcessStartInfo(program, arguments));

    /// <summary>Runs it, and reads all that it prints.</summary>
    /// <param name="input">Its standard input; null for an empty one.</param>
    /// <param name="timeout">
    /// For a download or a release build, which may need more than <see cref="Wait.Timeout"/>.
    /// </param>
    /// <exception cref="TimeoutException">It did not end, and was killed with its children.</exception>
    public static async Task<ProgramResult> RunAsync(
        ProcessStartInfo start, byte[]? input = null, TimeSpan? timeout = null)
    {
        start.RedirectStandardInput = start.RedirectStandardOutput = start.RedirectStandardError = true;
        // A process of MSBuild that stayed for later builds would hold the output open.
        start.Environment["MSBUILDDISABLENODEREUSE"] = "1";
        var command = string.Join(' ', [start.FileName, .. start.ArgumentList]);
        var limit = timeout ?? Wait.Timeout;
        using var process = Process.Start(start)!;
        var output = process.StandardOutput.ReadToEndAsync();
        var error = process.StandardError.ReadToEndAsync();
        try
        {
            await Task.WhenAll(WriteAsync(process.StandardInput, input), output, error, process.WaitForExitAsync())
                .WaitAsync(limit).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            process.Kill(entireProcessTree: true);
            // The pipes close with the last process that holds them, which may have left the tree.
            var printed = Task.WhenAll(output, error);
            await Task.WhenAny(printed, Task.Delay(TimeSpan.FromSeconds(5))).ConfigureAwait(false);
            throw new TimeoutException(
                $"{command} did not end within {limit}: {GetEndIfRead(output)}{GetEndIfRead(error)}");
        }

        return new ProgramResult(command, process.ExitCode, await output, await error);
    }

    /// <summary>The end of a program's output shows how far it got.</summary>
    private static string GetEndIfRead(Task<string> reading)
    {
        var text = reading.IsCompletedSuccessfully ? reading.Result : "";
        return text[Math.Max(0, text.Length - MaxReportedCharacters)..];
    }

    private static async Task WriteAsync(StreamWriter pipe, byte[]? input)
    {
        using var stream = pipe.BaseStream;
        if (input is not null)
        {
            await stream.WriteAsync(input).ConfigureAwait(false);
        }
    }
}
