'use strict';
for (const button of document.querySelectorAll('[data-copy]'))
  button.addEventListener('click', async () => {
    const label = button.textContent;
    await navigator.clipboard.writeText(button.dataset.copy);
    button.textContent = 'Copied';
    setTimeout(() => { button.textContent = label; }, 2000);
  });
document.addEventListener('keydown', event => {
  const filter = document.getElementById('filter');
  if (event.key === '/' && filter && document.activeElement !== filter) {
    event.preventDefault();
    filter.focus();
    filter.select();
  }
});
// After Back, a browser can show a page as the user has left it, with the filter of the next one.
addEventListener('pageshow', event => {
  if (event.persisted) document.forms[0]?.reset();
});
// A served page is as old as its request, even if the clock of the cluster differs.
const time = document.querySelector('header time');
const served = location.protocol === 'http:' && document.querySelector('header a');
const readAt = served ? Date.now() : Date.parse(time.dateTime);
const age = time.parentElement.appendChild(document.createElement('span'));
function showAge() {
  const minutes = Math.floor((Date.now() - readAt) / 60e3);
  const [unit, size] = minutes >= 2880 ? ['day', 1440] : minutes >= 120 ? ['hour', 60] : ['minute', 1];
  const words = new Intl.RelativeTimeFormat('en').format(-Math.floor(minutes / size), unit);
  age.textContent = ` (${minutes < 1 ? 'just now' : words})`;
  age.classList.toggle('old', minutes >= 5);
}
showAge();
setInterval(showAge, 10e3);
document.addEventListener('visibilitychange', showAge);
