using System.Runtime.InteropServices;

namespace Milena.Host.Child;

/// <summary>SIGCHLD, by which .NET learns that a child process has ended.</summary>
public static partial class ChildExitSignal
{
    private const int SignalNumber = 17;
    private const nint DefaultHandler = 0;
    private const nint IgnoringHandler = 1;

    /// <summary>Exceeds the size of <c>struct sigaction</c>, whose first field is the handler.</summary>
    private const int ActionWords = 64;

    /// <summary>
    /// A program inherits the signals that its launcher ignores, and .NET leaves them ignored. The node would then wait
    /// for ever for a child that has ended.
    /// </summary>
    /// <remarks>Call it before the first use of the console, when .NET installs its signal handlers.</remarks>
    public static void StopIgnoring()
    {
        if (!OperatingSystem.IsLinux())
        {
            return;
        }

        Span<nint> action = stackalloc nint[ActionWords];
        var isKnown = ReadAction(SignalNumber, newAction: 0, action) == 0;
        if (isKnown && action[0] == IgnoringHandler)
        {
            _ = SetHandler(SignalNumber, DefaultHandler);
        }
    }

    [LibraryImport("libc", EntryPoint = "sigaction")]
    private static partial int ReadAction(int signal, nint newAction, Span<nint> oldAction);

    [LibraryImport("libc", EntryPoint = "signal")]
    private static partial nint SetHandler(int signal, nint handler);
}
