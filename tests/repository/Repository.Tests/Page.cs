using System.Text.RegularExpressions;
using Milena.Repository.Tests.Outputs;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>A fenced block of code, as the reader copies it.</summary>
public sealed record CodeBlock(string Language, string Text)
{
    /// <summary>What the page shows as this block's output; null if it shows none.</summary>
    public OutputBlock? Output { get; init; }

    public IEnumerable<CommandLine> Lines =>
        Text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(CommandLine.Parse);

    /// <summary>The replacements of <see cref="With"/>, the latest first.</summary>
    private IReadOnlyList<(string Shown, string Own)> Replacements { get; init; } = [];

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
        return WithEverywhere(shown, own);
    }

    /// <summary>As <see cref="With"/>, for a value that may be absent, or appear only in the output.</summary>
    public CodeBlock WithEverywhere(string shown, string own) => this with
    {
        Text = Text.Replace(shown, own, StringComparison.Ordinal),
        Replacements = [(shown, own), .. Replacements],
    };

    /// <summary>Puts the documented values back into what the block has printed.</summary>
    public string RestoreShownValues(string printed)
    {
        foreach (var (shown, own) in Replacements.Where(replacement => replacement.Own.Length > 0))
        {
            // Two spaces end a table's cell, which keeps its width.
            printed = printed.Replace($"{own}  ", $"{shown.PadRight(own.Length)}  ", StringComparison.Ordinal);
            printed = printed.Replace(own, shown, StringComparison.Ordinal);
        }

        return printed;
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
        var file = Checkout.PathOf(path);
        var text = File.ReadAllText(file).ReplaceLineEndings("\n");
        Blocks = ReadBlocks(file, text);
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

    /// <summary>The fenced blocks. One that shows output is part of the block before it.</summary>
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

    private static List<CodeBlock> ReadBlocks(string file, string text)
    {
        List<CodeBlock> blocks = [];
        foreach (Match match in Block().Matches(text))
        {
            var block = new CodeBlock(match.Groups["language"].Value, match.Groups["text"].Value);
            if (block.Language != OutputBlock.Language)
            {
                blocks.Add(block);
                continue;
            }

            Assert.True(blocks is [.., { Output: null }], $"An output block of {file} follows no command.");
            var index = blocks.Count(earlier => earlier.Output is not null);
            blocks[^1] = blocks[^1] with { Output = new OutputBlock(file, index, block.Text) };
        }

        return blocks;
    }

    [GeneratedRegex(@"^```(?<language>\w*)\n(?<text>.*?)^```$", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Block();

    [GeneratedRegex("`(?<text>[^`\n]+)`")]
    private static partial Regex Quotation();
}
