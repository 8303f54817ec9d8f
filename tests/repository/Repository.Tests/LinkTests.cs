using System.Text.RegularExpressions;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>The links between the pages of the manual, and from pages to files.</summary>
public sealed partial class LinkTests
{
    private static readonly string[] Folders = [".ci", "config", "deploy", "docs", "src", "tests"];

    [Fact]
    public void Each_relative_link_leads_to_a_file_and_each_anchor_to_a_heading()
    {
        var links = Folders.SelectMany(folder => Page.ListFilesBelow(Checkout.PathOf(folder)))
            .Concat(Directory.EnumerateFiles(Checkout.Root, "*.md"))
            .SelectMany(
                page => Link()
                    .Matches(CodeSpan().Replace(ReadProse(page), ""))
                    .Select(link => (Page: page, Link: link)))
            .ToList();
        Assert.Contains(links, link => link.Link.Groups["anchor"].Success);
        var broken = links.Where(link => !Resolves(link.Page, link.Link))
            .Select(link => $"{Path.GetRelativePath(Checkout.Root, link.Page)}: {link.Link.Value[1..]}").ToList();
        Assert.True(broken.Count == 0, $"These links lead nowhere:\n{string.Join('\n', broken)}");
    }

    [Fact]
    public void The_index_links_every_page_of_the_manual()
    {
        var index = Checkout.PathOf("docs", "README.md");
        var linked = Link().Matches(ReadProse(index)).Select(link => ResolveTarget(index, link)).Append(index);
        var missing = Page.ListFilesBelow(Checkout.PathOf("docs"))
            .Except(linked)
            .Select(page => Path.GetRelativePath(Checkout.Root, page))
            .ToList();
        Assert.True(missing.Count == 0, $"docs/README.md lacks these pages:\n{string.Join('\n', missing)}");
    }

    private static string ResolveTarget(string page, Match link)
    {
        var path = link.Groups["path"].Value;
        return path.Length == 0 ? page : Path.GetFullPath(path, Path.GetDirectoryName(page)!);
    }

    private static bool Resolves(string page, Match link)
    {
        var target = ResolveTarget(page, link);
        return link.Groups["anchor"] is { Success: true } anchor
            ? File.Exists(target) && ListAnchors(target).Contains(anchor.Value)
            : Path.Exists(target);
    }

    /// <summary>Derives anchors from headings as GitHub does: lowercase, no punctuation, hyphens for spaces.</summary>
    private static IEnumerable<string> ListAnchors(string page) => Heading().Matches(ReadProse(page))
        .Select(heading => Punctuation().Replace(heading.Groups[1].Value.ToLowerInvariant(), "").Replace(' ', '-'));

    private static string ReadProse(string page) =>
        Fenced().Replace(File.ReadAllText(page).ReplaceLineEndings("\n"), "");

    // Matches "](path#anchor)". Excluding colons from the path skips absolute URLs.
    [GeneratedRegex(@"\]\((?<path>[^)#:\s]*)(#(?<anchor>[^)\s]+))?\)")]
    private static partial Regex Link();

    [GeneratedRegex("^#+ (.+)$", RegexOptions.Multiline)]
    private static partial Regex Heading();

    [GeneratedRegex(@"[^\w\- ]")]
    private static partial Regex Punctuation();

    [GeneratedRegex("^```.*?^```$", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Fenced();

    [GeneratedRegex("`[^`\n]+`")]
    private static partial Regex CodeSpan();
}
