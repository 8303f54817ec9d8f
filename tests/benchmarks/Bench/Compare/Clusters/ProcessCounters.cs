using System.Globalization;

namespace Milena.Bench.Compare;

/// <summary>Reads what Linux counts for a process, from <c>/proc</c>.</summary>
internal static class ProcessCounters
{
    /// <summary>Calls such as <c>read</c>, <c>pread</c> and <c>sendfile</c>, but not <c>recv</c>.</summary>
    public const string ReadCalls = "syscr";

    /// <summary>Calls such as <c>write</c>, <c>pwrite</c> and <c>sendfile</c>, but not <c>send</c>.</summary>
    public const string WriteCalls = "syscw";

    /// <summary>What the <see cref="ReadCalls"/> have returned, from the page cache or the disk.</summary>
    public const string BytesRead = "rchar";

    public const string DiskBytesRead = "read_bytes";

    private const double TicksPerSecond = 100;

    // Among the fields that follow a thread's name in its stat file.
    private const int UserTicksAt = 11;
    private const int SystemTicksAt = 12;

    private static readonly string[] CompilerThreads = ["(C1 Compiler", "(C2 Compiler", "(.NET Tiered"];

    /// <returns>The I/O counters of all threads, by their names.</returns>
    public static Dictionary<string, long> ReadIo(int processId) => File.ReadLines($"/proc/{processId}/io")
        .Select(line => line.Split(':'))
        .ToDictionary(fields => fields[0], fields => ParseCount(fields[1]));

    /// <summary>The CPU time of Java's or .NET's compiler threads. It drops when such a thread ends.</summary>
    public static double ReadCompilerSeconds(int processId) =>
        Directory.EnumerateDirectories($"/proc/{processId}/task").Sum(ReadCompilerTicks) / TicksPerSecond;

    /// <returns>For each eventfd of the process, the file that describes it.</returns>
    public static List<string> ListEventCounters(int processId) =>
        [
            .. new DirectoryInfo($"/proc/{processId}/fd").EnumerateFiles()
                .Where(descriptor => descriptor.LinkTarget == "anon_inode:[eventfd]")
                .Select(descriptor => $"/proc/{processId}/fdinfo/{descriptor.Name}"),
        ];

    /// <param name="file">One of <see cref="ListEventCounters"/>.</param>
    public static long ReadEventCounter(string file)
    {
        const string label = "eventfd-count:";
        var line = File.ReadLines(file).First(line => line.StartsWith(label, StringComparison.Ordinal));
        return long.Parse(line.AsSpan(label.Length), NumberStyles.HexNumber, CultureInfo.InvariantCulture);
    }

    private static long ReadCompilerTicks(string thread)
    {
        string state;
        try
        {
            state = File.ReadAllText(Path.Combine(thread, "stat"));
        }
        catch (IOException)
        {
            // The thread has ended since it was listed.
            return 0;
        }

        if (!Array.Exists(CompilerThreads, name => state.Contains(name, StringComparison.Ordinal)))
        {
            return 0;
        }

        var fields = state[(state.LastIndexOf(')') + 1)..].Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return ParseCount(fields[UserTicksAt]) + ParseCount(fields[SystemTicksAt]);
    }

    private static long ParseCount(string text) => long.Parse(text, CultureInfo.InvariantCulture);
}
