using System.Globalization;
using System.Text;

namespace Milena.Streams;

/// <summary>What an instance tells the others of itself when it joins the group.</summary>
/// <param name="Instance">Tells it apart from others; its threads are members of their own.</param>
/// <param name="Address">As <see cref="StreamsOptions.ApplicationServer"/>.</param>
/// <param name="Copies">The tasks whose state it copies.</param>
/// <param name="Ready">Those of them whose copies are as good as whole.</param>
internal sealed record MemberNote(string Instance, string? Address, IReadOnlyCollection<TaskId> Copies, IReadOnlyCollection<TaskId> Ready)
{
    /// <summary>Lines: the address, the instance, its copies as <c>0_1 0_2</c>, and those that are ready.</summary>
    public byte[] Write() => Encoding.UTF8.GetBytes($"{Address}\n{Instance}\n{string.Join(' ', Copies)}\n{string.Join(' ', Ready)}");

    /// <returns>Null where the bytes are another application's.</returns>
    public static MemberNote? Read(ReadOnlySpan<byte> bytes)
    {
        var lines = Encoding.UTF8.GetString(bytes).Split('\n');
        return lines is [var address, var instance, var copies, var ready] ? new MemberNote(instance, address.Length == 0 ? null : address, Tasks(copies), Tasks(ready)) : null;
    }

    private static List<TaskId> Tasks(string text) => [.. text.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(Task).OfType<TaskId>()];

    private static TaskId? Task(string text) =>
        text.Split('_') is [var part, var partition]
        && int.TryParse(part, NumberStyles.None, CultureInfo.InvariantCulture, out var partId)
        && int.TryParse(partition, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? new TaskId(partId, number)
            : null;
}
