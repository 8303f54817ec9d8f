using System.Text.RegularExpressions;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>A fenced block of code, as the reader copies it.</summary>
public sealed record CodeBlock(string Language, string Text)
{
    public IEnumerable<CommandLine> Lines =>
        Text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(CommandLine.Parse);

    /// <summary>
    /// Returns the block with the documented broker address replaced by the test node's address.
    /// </summary>
    public CodeBlock At(NodeProcess node) => With(Page.Address, node.Address);

    /// <summary>
    /// Returns the block with a documented value, such as an address or folder, replaced. The value must be present.
    /// </summary>
    public CodeBlock With(string shown, string own)
    {
        Assert.Contains(shown, Text, StringComparison.Ordinal);
        return this with { Text = Text.Replace(shown, own, StringComparison.Ordinal) };
    }
}

/// <summary>A line of a shell block, split into the command and its trailing comment.</summary>
public sealed record CommandLine(string Command, string Comment)
{
    private const string CommentStart = " # ";

    public static CommandLine Parse(string line)
    {
        var start = line.LastIndexOf(CommentStart, StringComparison.Ordinal);
        return start >= 0
            ? new CommandLine(line[..start].TrimEnd(), line[(start + CommentStart.Length)..].Trim())
            : new CommandLine(line.TrimEnd(), "");
    }
}

/// <summary>A page of the manual, with the code that it shows.</summary>
public sealed partial class Page
{
    /// <summary>The broker address that the documentation uses.</summary>
    public const string Address = "127.0.0.1:9092";

    public Page(string path)
    {
        var text = File.ReadAllText(Checkout.PathOf(path)).ReplaceLineEndings("\n");
        Blocks =
        [
            .. Block()
                .Matches(text)
                .Select(match => new CodeBlock(match.Groups["language"].Value, match.Groups["text"].Value)),
        ];
        InlineCode = [.. Quotation().Matches(Block().Replace(text, "")).Select(match => match.Groups["text"].Value)];
    }

    public static Page Readme { get; } = new("README.md");

    /// <summary>By project: the guide whose examples are whole programs for that project's package.</summary>
    public static IReadOnlyDictionary<string, string> PackageGuides { get; } = new Dictionary<string, string>
    {
        ["Aspire.Hosting"] = "develop/aspire",
        ["Client.EntityFrameworkCore"] = "develop/outbox",
        ["Client.Hosting"] = "develop/dotnet-workers",
        ["Client.Sql"] = "sql/dotnet",
        ["Connect.Api"] = "connect/custom-connectors",
        ["Schemas.Build"] = "develop/schemas-build",
        ["Schemas.Serdes"] = "develop/schemas-dotnet",
        ["Sql.Api"] = "sql/custom-functions",
        ["Streams"] = "develop/streams",
        ["Streams.Hosting"] = "develop/streams-hosting",
        ["Streams.Testing"] = "develop/streams-testing",
        ["Testing"] = "develop/testing",
    };

    public IReadOnlyList<CodeBlock> Blocks { get; }

    /// <summary>The contents of the inline code spans outside fenced blocks.</summary>
    public IReadOnlyList<string> InlineCode { get; }

    /// <summary>A page of the folder <c>docs</c>.</summary>
    public static Page Guide(string name) => new($"docs/{name}.md");

    public static IEnumerable<string> ListFilesBelow(string folder) => Directory.EnumerateDirectories(folder)
        .Where(below => Path.GetFileName(below) is not ("bin" or "obj" or "node_modules"))
        .SelectMany(ListFilesBelow).Concat(Directory.EnumerateFiles(folder, "*.md"));

    public static Page OfPackage(string project) => new(Checkout.InProject(project, "Package.md"));

    public static Page GuideOfPackage(string project) => Guide(PackageGuides[project]);

    /// <summary>The one block that holds <paramref name="mark"/>.</summary>
    public CodeBlock GetSingleBlock(string language, string mark) =>
        Assert.Single(
            Blocks, block => block.Language == language && block.Text.Contains(mark, StringComparison.Ordinal));

    [GeneratedRegex(@"^```(?<language>\w*)\n(?<text>.*?)^```$", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Block();

    [GeneratedRegex("`(?<text>[^`\n]+)`")]
    private static partial Regex Quotation();
}
