using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text;

namespace Milena.Host.Child;

/// <summary>Makes the child process yield to its parent, and end with it.</summary>
internal static partial class ChildLifetime
{
    /// <summary>PR_SET_PDEATHSIG.</summary>
    private const int SetParentDeathSignal = 1;

    private const int KillSignal = 9;
    private const string OomScoreFile = "/proc/self/oom_score_adj";
    private const string HighestOomScore = "1000";

    /// <summary>Call it on the main thread: Linux forgets the request when the calling thread ends.</summary>
    public static void BindToParent()
    {
        if (OperatingSystem.IsLinux())
        {
            // The end of the pipe tells a running child. The signal also ends one that is frozen.
            _ = ControlProcess(SetParentDeathSignal, KillSignal, 0, 0, 0);
            TryRaiseOomScore();
            return;
        }

        using var process = Process.GetCurrentProcess();
        TryLowerPriority(process);
    }

    /// <summary>
    /// Ends the process as a crash would. Without the broker, an orderly stop could only wait for timeouts, and would
    /// keep the ports from the next node meanwhile.
    /// </summary>
    public static void Abandon(Exception cause)
    {
        try
        {
            Console.Error.WriteLine($"milena: The services have lost their broker: {cause.Message}");
        }
        finally
        {
            using var process = Process.GetCurrentProcess();
            process.Kill();
        }
    }

    /// <summary>Lets Linux kill this process rather than the broker when memory runs out.</summary>
    /// <returns>False in a sandbox that hides the file, or keeps it from being written.</returns>
    private static bool TryRaiseOomScore()
    {
        try
        {
            using var file = new FileStream(OomScoreFile, FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
            file.Write(Encoding.ASCII.GetBytes(HighestOomScore));
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <returns>False on macOS if the node already has a lower priority.</returns>
    private static bool TryLowerPriority(Process process)
    {
        try
        {
            process.PriorityClass = ProcessPriorityClass.BelowNormal;
            return true;
        }
        catch (Win32Exception)
        {
            return false;
        }
    }

    [LibraryImport("libc", EntryPoint = "prctl")]
    private static partial int ControlProcess(int option, nuint value, nuint unused3, nuint unused4, nuint unused5);
}
