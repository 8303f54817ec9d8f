using System.Diagnostics;
using System.Reflection;

namespace Milena.Host.Child;

/// <summary>The command that starts the running program again, as a child.</summary>
internal static class ChildProgram
{
    /// <summary>The exit code of a child whose build is not its parent's.</summary>
    public const int OtherBuildExitCode = 65;

    private const string AssemblyName = "milena";

    /// <summary>False for a node within another program, such as a test.</summary>
    public static bool CanStart => Assembly.GetEntryAssembly()?.GetName().Name == AssemblyName;

    /// <summary>Changes with every change of this assembly.</summary>
    public static string BuildId => $"{typeof(ChildProgram).Module.ModuleVersionId:N}";

    /// <param name="input">The handle of the pipe that the child reads.</param>
    /// <param name="output">The handle of the pipe that it writes.</param>
    public static ProcessStartInfo CreateCommand(string input, string output)
    {
        var program = Environment.ProcessPath!;
        string[] arguments = [ChildCommand.Word, BuildId, input, output];

        // The launcher, the single file and the shim of a .NET tool know their assembly, but dotnet does not.
        if (Path.GetFileNameWithoutExtension(program).Equals("dotnet", StringComparison.OrdinalIgnoreCase))
        {
            arguments = [Path.Combine(AppContext.BaseDirectory, $"{AssemblyName}.dll"), .. arguments];
        }

        return new ProcessStartInfo(program, arguments);
    }

    /// <returns>A clause for the log and for alerts.</returns>
    public static string DescribeExit(int exitCode) => exitCode switch
    {
        // On Unix, the exit code of a process that a signal has ended is 128 plus the signal's number.
        128 + 6 => "it has aborted (signal 6)",
        128 + 9 => "it was killed (signal 9), perhaps for lack of memory",
        128 + 11 => "it has crashed (signal 11)",
        ExitCodes.Success => "it was told to stop",
        OtherBuildExitCode => "the program was replaced while the node ran, so the node must be restarted",
        _ => $"it has exited with code {exitCode}",
    };
}
