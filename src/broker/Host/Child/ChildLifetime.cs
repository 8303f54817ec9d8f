using System.ComponentModel;
using System.Diagnostics;
using System.Text;

namespace Milena.Host.Child;

/// <summary>Makes the child process yield to its parent, and end with it.</summary>
internal static class ChildLifetime
{
    private const string OomScoreFile = "/proc/self/oom_score_adj";
    private const string HighestOomScore = "1000";

    public static void YieldToParent()
    {
        if (OperatingSystem.IsLinux())
        {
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
}
