using System.Globalization;

namespace Milena.MultiNode.Tests.Access;

/// <summary>Reads from Linux's <c>/proc</c> where a process and its descendants listen.</summary>
internal static class ListeningPorts
{
    /// <summary>Each table of sockets, with the state of a socket that takes any peer.</summary>
    private static readonly (string Name, string State)[] Tables =
        [("tcp", "0A"), ("tcp6", "0A"), ("udp", "07"), ("udp6", "07")];

    public static IEnumerable<int> Of(int process)
    {
        try
        {
            return [.. ListOwnPorts(process).Union(ListChildren(process).SelectMany(Of))];
        }
        catch (IOException) when (!Directory.Exists($"/proc/{process}"))
        {
            // A child has ended meanwhile.
            return [];
        }
    }

    private static IEnumerable<int> ListOwnPorts(int process)
    {
        var files = new DirectoryInfo($"/proc/{process}/fd").GetFiles().Select(file => file.LinkTarget).ToHashSet();

        // The columns 1, 3 and 9 are the local address in hexadecimal, the state and the inode.
        return
            from table in Tables
            let path = $"/proc/{process}/net/{table.Name}"
            where File.Exists(path)
            from line in File.ReadLines(path).Skip(1)
            let columns = line.Split(' ', StringSplitOptions.RemoveEmptyEntries)
            where columns[3] == table.State && files.Contains($"socket:[{columns[9]}]")
            select int.Parse(columns[1].Split(':')[1], NumberStyles.HexNumber, CultureInfo.InvariantCulture);
    }

    private static IEnumerable<int> ListChildren(int parent) =>
        from folder in Directory.GetDirectories("/proc")
        let name = Path.GetFileName(folder)
        where name.All(char.IsAsciiDigit) && IsChild(folder, parent)
        select int.Parse(name, CultureInfo.InvariantCulture);

    private static bool IsChild(string folder, int parent)
    {
        try
        {
            return File.ReadLines($"{folder}/status").Contains($"PPid:\t{parent}");
        }
        catch (IOException)
        {
            // The process has ended meanwhile.
            return false;
        }
    }
}
