// A text field for SQL with colours, a list of what may be typed next, and marks at mistakes. The text stays in the browser until it is run.
const token = /--[^\n]*|\/\*[\s\S]*?(?:\*\/|$)|'(?:[^']|'')*(?:'|$)|`[^`]*(?:`|$)|"[^"]*(?:"|$)|\d+(?:\.\d+)?|[A-Za-z_]\w*|\s+|[^]/g;
const mostOffers = 50;
const mostHistory = 50;
const historyKey = 'milena.sql.history';

export function open(root, page) {
    const text = root.querySelector('textarea');
    const colours = root.querySelector('pre');
    const offers = root.querySelector('ul');
    let words = { phrases: [], functions: [], sources: [] };
    let keywords = new Set();
    let mark = null;
    let base = 0;
    let chosen = -1;
    let isChosenByUser = false;
    let place = -1;
    let draft = '';

    const kindOf = part => {
        if (/^(--|\/\*)/.test(part)) return 'comment';
        if (part[0] === "'") return 'text';
        if (/^\d/.test(part)) return 'number';
        if (/^[A-Za-z_]/.test(part) && keywords.has(part.toUpperCase())) return 'word';
        return null;
    };

    const add = (part, kind, isMarked) => {
        if (!kind && !isMarked) {
            colours.append(part);
            return;
        }
        const span = document.createElement('span');
        span.className = `${kind ? `sql-${kind}` : ''}${isMarked ? ' sql-mistake' : ''}`;
        span.textContent = part;
        colours.append(span);
    };

    const paint = () => {
        colours.textContent = '';
        let at = 0;
        for (const [part] of text.value.matchAll(token)) {
            const end = at + part.length;
            const kind = kindOf(part);
            const from = mark ? Math.min(Math.max(mark.start, at), end) : end;
            const to = mark ? Math.min(Math.max(mark.end, at), end) : end;
            if (from > at) add(part.slice(0, from - at), kind, false);
            if (to > from) add(part.slice(from - at, to - at), kind, true);
            if (end > to) add(part.slice(to - at), kind, false);
            at = end;
        }
        // A last empty line has no height without a character in it.
        colours.append('\n');
    };

    const write = value => {
        text.value = value;
        mark = null;
        hide();
        paint();
        keep();
    };

    const keep = () => localStorage.setItem('milena.sql.text', text.value);

    const change = (start, end, value) => {
        text.setSelectionRange(start, end);
        // Unlike an assignment, this can be undone.
        if (!document.execCommand('insertText', false, value)) {
            text.setRangeText(value, start, end, 'end');
            text.dispatchEvent(new Event('input'));
        }
    };

    // What may be typed next ----------------------------------------------------------------------------------------------------------

    const wordBefore = () => /[\w`]*$/.exec(text.value.slice(0, text.selectionStart))[0];

    const find = () => {
        const word = wordBefore().replace('`', '').toUpperCase();
        const before = text.value.slice(0, text.selectionStart - wordBefore().length);
        const used = new Set(text.value.toUpperCase().match(/\w+/g));
        const known = words.sources.filter(source => used.has(source.name.toUpperCase()));
        const columns = known.flatMap(source => source.columns.map(column => ({ value: column.name, about: `${column.type} · ${source.name}` })));
        const sources = words.sources.map(source => ({ value: source.inSql, about: source.about }));
        const found = /\b(FROM|JOIN|INTO|DESCRIBE|EXTENDED|DROP\s+(STREAM|TABLE)(\s+IF\s+EXISTS)?)\s+$/i.test(before) ? sources
            : /\.$/.test(before) ? columns
            : [...columns, ...words.phrases.map(value => ({ value, about: '' })), ...words.functions.map(name => ({ value: `${name}(`, about: 'function' })), ...sources];
        const seen = new Set();
        return found.filter(one => one.value.replace('`', '').toUpperCase().startsWith(word) && !seen.has(one.value) && seen.add(one.value)).slice(0, mostOffers);
    };

    const placeOffers = () => {
        // The coloured text lies exactly below the typed one, so that it tells where the cursor is.
        const range = document.createRange();
        let left = text.selectionStart - wordBefore().length;
        for (const walker = document.createTreeWalker(colours, NodeFilter.SHOW_TEXT); walker.nextNode();) {
            const node = walker.currentNode;
            if (left < node.length) {
                range.setStart(node, left);
                range.setEnd(node, left + 1);
                break;
            }
            left -= node.length;
        }
        const spot = range.getClientRects()[0];
        const frame = root.getBoundingClientRect();
        if (spot) {
            offers.style.left = `${Math.max(0, Math.min(spot.left - frame.left, frame.width - offers.offsetWidth))}px`;
            offers.style.top = `${spot.bottom - frame.top + 4}px`;
        }
    };

    const choose = index => {
        const items = [...offers.children];
        chosen = items.length ? (index + items.length) % items.length : -1;
        items.forEach((item, at) => item.setAttribute('aria-selected', at === chosen));
        items[chosen]?.scrollIntoView({ block: 'nearest' });
        text.setAttribute('aria-activedescendant', items[chosen]?.id ?? '');
    };

    const hide = () => {
        offers.hidden = true;
        chosen = -1;
        text.setAttribute('aria-expanded', 'false');
        text.removeAttribute('aria-activedescendant');
    };

    const offer = isAsked => {
        const found = isAsked || wordBefore().length > 1 || /\b(FROM|JOIN|INTO|DESCRIBE)\s$/i.test(text.value.slice(0, text.selectionStart)) ? find() : [];
        if (!found.length || (found.length === 1 && found[0].value.toUpperCase() === wordBefore().toUpperCase())) {
            hide();
            return;
        }
        offers.replaceChildren(...found.map((one, at) => {
            const item = document.createElement('li');
            item.id = `sql-offer-${at}`;
            item.role = 'option';
            item.dataset.value = one.value;
            item.append(one.value);
            if (one.about) {
                const about = document.createElement('small');
                about.textContent = one.about;
                item.append(about);
            }
            return item;
        }));
        offers.hidden = false;
        text.setAttribute('aria-expanded', 'true');
        placeOffers();
        choose(0);
        isChosenByUser = isAsked;
    };

    const accept = () => {
        const value = offers.children[chosen].dataset.value;
        const end = text.selectionStart;
        change(end - wordBefore().length, end, value.endsWith('(') || value.endsWith(')') ? value : `${value} `);
        hide();
    };

    // History -------------------------------------------------------------------------------------------------------------------------

    const history = () => JSON.parse(localStorage.getItem(historyKey) ?? '[]');

    const remember = value => {
        const entries = [value, ...history().filter(one => one !== value)].slice(0, mostHistory);
        localStorage.setItem(historyKey, JSON.stringify(entries));
        place = -1;
    };

    const go = step => {
        const entries = history();
        if (place + step < -1 || place + step >= entries.length) return;
        if (place < 0) draft = text.value;
        place += step;
        write(place < 0 ? draft : entries[place]);
    };

    // Keys ----------------------------------------------------------------------------------------------------------------------------

    text.addEventListener('keydown', event => {
        const isOpen = !offers.hidden;
        if ((event.ctrlKey || event.metaKey) && event.key === 'Enter') {
            hide();
            page.invokeMethodAsync('RunTypedAsync');
        } else if (event.ctrlKey && event.key === ' ') {
            offer(true);
        } else if (event.altKey && (event.key === 'ArrowUp' || event.key === 'ArrowDown')) {
            go(event.key === 'ArrowUp' ? 1 : -1);
        } else if (isOpen && (event.key === 'ArrowDown' || event.key === 'ArrowUp')) {
            choose(chosen + (event.key === 'ArrowDown' ? 1 : -1));
            isChosenByUser = true;
        } else if (isOpen && !event.shiftKey && (event.key === 'Tab' || (event.key === 'Enter' && isChosenByUser))) {
            // Enter stays a new line for users who only type on.
            accept();
        } else if (isOpen && event.key === 'Escape') {
            hide();
        } else {
            return;
        }
        event.preventDefault();
        event.stopPropagation();
    });
    text.addEventListener('input', () => {
        mark = null;
        paint();
        offer(false);
        keep();
    });
    text.addEventListener('blur', hide);
    text.addEventListener('click', hide);
    offers.addEventListener('mousedown', event => {
        event.preventDefault();
        choose([...offers.children].indexOf(event.target.closest('li')));
        accept();
    });

    write(text.value || (localStorage.getItem('milena.sql.text') ?? ''));
    return {
        // As bytes: a long text does not fit into one message to the node.
        read: () => {
            const isPart = text.selectionEnd > text.selectionStart;
            base = isPart ? text.selectionStart : 0;
            const value = isPart ? text.value.slice(text.selectionStart, text.selectionEnd) : text.value;
            if (value.trim()) remember(value);
            // Blazor refuses a stream without bytes.
            return new TextEncoder().encode(value || ' ');
        },
        write: value => {
            write(value);
            text.focus();
        },
        know: known => {
            words = known;
            keywords = new Set(known.phrases.flatMap(phrase => phrase.split(' ')));
            paint();
        },
        mark: (start, length) => {
            mark = { start: base + start, end: base + start + Math.max(length, 1) };
            paint();
            text.focus();
            text.setSelectionRange(mark.start, mark.start);
        },
        history: () => history().map(one => one.replace(/\s+/g, ' ').slice(0, 100)),
        recall: index => {
            write(history()[index] ?? '');
            text.focus();
        },
    };
}
